// The entry of the bundle. Code outside the sandbox gets these exports from `runInSandbox`.

/** @public */
export { Client } from "../../../src/client.ts";
/** @public */
export { LockDelayTracker } from "../../../src/server/locks/lock-delays.ts";
/** @public */
export { StateStore, WatchSet } from "../../../src/server/state/index.ts";
/** @public */
export { RaftWorld } from "../raft/raft-world.ts";
/** @public */
export { AgentWorld } from "./world.ts";
