export { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
export { LOCK_FLAGS } from "../../lib/util/net/lock-flags.ts";
export { type Endpoint, parseEndpoint } from "./address.ts";
export * from "./arguments.ts";
export { runBlockingQuery } from "./blocking.ts";
export {
  type ChangeEvent,
  ChangeFeed,
  type ChangePosition,
  type FeedRequest,
} from "./change-feed.ts";
export {
  type Answer,
  type CallOptions,
  Client,
  type ClientOptions,
  createStatusError,
  getMissingPermission,
  type Query,
  type TlsClientOptions,
} from "./client.ts";
export { listConsumers, retryConsumers } from "./consumers.ts";
export {
  createHiddenPartError,
  findHiddenPart,
  type HiddenPart,
  isDenial,
  isFilteredByAcls,
  isHiddenResult,
  isRefusal,
  type ListOutcome,
  type ListSubject,
} from "./denial.ts";
export * from "./environment.ts";
export {
  isAgentAbsent,
  isConnectionRefused,
  isTransient,
  StatusError,
  TransportError,
} from "./errors.ts";
export { callExpiryRoute } from "./expiry.ts";
export { type ExternalService, registerExternalService } from "./external-service.ts";
export { HiddenKeyCheck } from "./hidden-rows.ts";
export * from "./history.ts";
export * from "./key-plan.ts";
export {
  decodeKvPair,
  type Indexed,
  type KvCallOptions,
  KvClient,
  type KvExpiry,
  type KvPage,
  type KvPageOptions,
  type KvPair,
  type KvReadOptions,
  type KvWriteOptions,
  validateKey,
} from "./kv.ts";
export { ListParser } from "./list-parser.ts";
export { acquireLock } from "./lock/acquire.ts";
export { LockBusyError } from "./lock/distributed-lock.ts";
export type { HeldLock } from "./lock/held-lock.ts";
export { RenewingSession } from "./lock/renewing-session.ts";
export { limitConnections } from "./shared-watch.ts";
export { loadClock, type MonotonicClock, sleepUnlessAborted } from "./sleep.ts";
export { parseArrayInBatches } from "./split-array.ts";
export { followTokenFile } from "./token-file.ts";
export { toBytes } from "./values.ts";
