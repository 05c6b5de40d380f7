export {
  DEFAULT_DOCKER_HOST,
  type EngineAddress,
  parseDockerHost,
  validateDockerHost,
} from "./address.ts";
export {
  DockerClient,
  type DockerRequest,
  type DockerResponse,
  type HijackedConnection,
} from "./engine.ts";
export { DockerApiError } from "./errors.ts";
export { type DockerEventStreamOptions, type EngineEvent, followDockerEvents } from "./events.ts";
export {
  DockerFrameReader,
  type DockerStreamFrame,
  encodeDockerFrame,
  stripFrameHeaders,
} from "./frames.ts";
