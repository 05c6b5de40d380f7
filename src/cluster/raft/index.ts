export {
  type ComparedLog,
  comparePositions,
  extendLineage,
  extendTermEnds,
  isLogCovered,
  judgeLog,
  LOG_START,
  lineageSchema,
  termEndsSchema,
  type WireMessage,
} from "./core/index.ts";
export type * from "./core/messages.ts";
export type * from "./core/types.ts";
export {
  createEpoch,
  createReplacedError,
  findRecoveryEpoch,
  isEpochReplacedBy,
  isEpochSupersededBy,
  isSameCluster,
} from "./epoch.ts";
export type * from "./interfaces.ts";
export type * from "./node.ts";
export type * from "./options.ts";
export { planEpoch, storeEpoch } from "./recover.ts";
export { startRaft } from "./start.ts";
