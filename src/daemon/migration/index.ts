export { DEFAULT_MAX_PAUSE_MS } from "./cutover/limits.ts";
export { describeNames, getSessionPauseLimitMs } from "./cutover/preflight.ts";
export { type Rehearsal, rehearseCutover } from "./rehearsal.ts";
export { Relay } from "./relay/relay.ts";
export { waitForConsulToStop } from "./relay/swap.ts";
