export { DEFAULT_DOCKER_HOST, type EngineAddress, engineOf, validateDockerHost } from "./address.ts";
export { Engine, type EngineAnswer, type EngineCall, type Hijacked } from "./engine.ts";
export { type EngineEvent, type EventsOptions, followEvents } from "./events.ts";
export { EngineFault } from "./fault.ts";
export { type Frame, FrameReader, framed, unframed } from "./frames.ts";
