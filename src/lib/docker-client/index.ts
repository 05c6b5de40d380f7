export {
  DEFAULT_DOCKER_HOST,
  type EngineAddress,
  parseDockerHost,
  validateDockerHost,
} from "./address.ts";
export {
  createDockerClient,
  DockerClient,
  type DockerPlatform,
  type DockerRequest,
} from "./engine.ts";
export { DockerApiError } from "./errors.ts";
export { followDockerEvents } from "./events.ts";
export {
  DockerFrameReader,
  type DockerStreamFrame,
  encodeDockerFrame,
  stripFrameHeaders,
} from "./frames.ts";
export { GATEWAY_NETWORK, getBridgeDevice, inspectOrEmpty, withFilters } from "./inspect.ts";
export { type PullRequest, pullImage } from "./pull.ts";
export { type EngineTraits, readEngineTraits } from "./traits.ts";
export { isVolumeMissing, requireExistingVolume } from "./volumes.ts";
