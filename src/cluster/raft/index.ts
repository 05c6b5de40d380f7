export type { WireMessage } from "./core/index.ts";
export type * from "./core/messages.ts";
export type * from "./core/types.ts";
export { createEpoch, createReplacedError, isEpochReplacedBy } from "./epoch.ts";
export type * from "./interfaces.ts";
export type * from "./node.ts";
export type * from "./options.ts";
export { getLastConfiguration, recoverFromState, recoverRaft } from "./recover.ts";
export { startRaft } from "./start.ts";
