export {
  DEFAULT_DOCKER_HOST,
  type EngineAddress,
  parseDockerHost,
  validateDockerHost,
} from "./address.ts";
export {
  type DockerRequest,
  type DockerResponse,
  Engine,
  type HijackedConnection,
} from "./engine.ts";
export { DockerApiError } from "./errors.ts";
export { type EngineEvent, type EventsOptions, followEvents } from "./events.ts";
export { encodeDockerFrame, type Frame, FrameReader, stripFrameHeaders } from "./frames.ts";
