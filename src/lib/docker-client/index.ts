export { DEFAULT_DOCKER_HOST, type EngineAddress, parseDockerHost, validateDockerHost } from "./address.ts";
export { Engine, type DockerResponse, type DockerRequest, type HijackedConnection } from "./engine.ts";
export { type EngineEvent, type EventsOptions, followEvents } from "./events.ts";
export { DockerApiError } from "./errors.ts";
export { type Frame, FrameReader, encodeDockerFrame, stripFrameHeaders } from "./frames.ts";
