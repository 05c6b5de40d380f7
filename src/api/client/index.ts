export { buildKvUrlPath } from "../../lib/util/kv-url-path.ts";
export { type Endpoint, parseEndpoint } from "./address.ts";
export {
  listUnknownFields,
  normalizeFieldCase,
  warnOfUnknownFields,
  warnOnce,
} from "./arguments.ts";
export { runBlockingQuery } from "./blocking.ts";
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
export {
  clientOptionsOf,
  type Environment,
  getEnvVariable,
  readTlsFilesFromEnv,
  type TlsFiles,
} from "./environment.ts";
export { isAgentAbsent, isConnectionRefused, StatusError, TransportError } from "./errors.ts";
export {
  decodeKvPair,
  type Indexed,
  type KvCallOptions,
  KvClient,
  type KvPair,
  type KvReadOptions,
} from "./kv.ts";
export type { DistributedLock } from "./lock/distributed-lock.ts";
export { LOCK_FLAGS, Mutex } from "./lock/mutex.ts";
export { RenewingSession } from "./lock/renewing-session.ts";
export { Semaphore } from "./lock/semaphore.ts";
export { sleepUnlessAborted } from "./sleep.ts";
export { toBytes } from "./values.ts";
