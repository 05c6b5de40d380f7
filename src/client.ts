// The exports of the client-only package, which `index.ts` extends with the embedded agent.

export {
  type Answer,
  type CallOptions,
  type ChangeEvent,
  type ChangePosition,
  type ClientOptions,
  clientOptionsOf,
  type ExternalService,
  type HistoryClient,
  type HistoryPoint,
  type Indexed,
  type KeyVersion,
  type KvCallOptions,
  type KvClient,
  type KvExpiry,
  type KvPage,
  type KvPageOptions,
  type KvPair,
  type KvReadOptions,
  type KvWriteOptions,
  type Query,
  type RecentChange,
  type RestoreChange,
  type RestoreEntry,
  type RestorePlan,
  type RestoreResult,
  type RetentionRule,
  StatusError,
  TransportError,
  type UndoPlan,
} from "./api/client/index.ts";
export type { AgentApi } from "./daemon/embed/apis/agent.ts";
export type {
  CatalogApi,
  CatalogRegistration,
  HealthApi,
  InstanceOptions,
} from "./daemon/embed/apis/catalog.ts";
export type { EventApi, FireOptions, UserEvent } from "./daemon/embed/apis/events.ts";
export type { ReadOptions, RequestOptions, WriteOptions } from "./daemon/embed/apis/request.ts";
export type { Session, SessionApi, SessionDefinition } from "./daemon/embed/apis/sessions.ts";
export type { StatusApi } from "./daemon/embed/apis/status.ts";
export type { KvOperation, TransactionResult } from "./daemon/embed/apis/transactions.ts";
export type * from "./daemon/embed/apis/types.ts";
export type {
  Deployment,
  ObjectChange,
  Project,
  WorkloadApi,
  WorkloadTask,
} from "./daemon/embed/apis/workloads.ts";
export type { ServiceCallOptions } from "./daemon/embed/calls/custom-call.ts";
export type { ServiceFetchOptions } from "./daemon/embed/calls/fetch.ts";
export type { RetryOptions } from "./daemon/embed/calls/service-call.ts";
export type {
  ChangeOptions,
  KeyChange,
  KeyChangeOptions,
  KeyEvent,
  ServiceChange,
  ServiceEvent,
} from "./daemon/embed/changes.ts";
export { Client } from "./daemon/embed/client.ts";
export type { DrainOptions } from "./daemon/embed/drain.ts";
export type { ElectionOptions } from "./daemon/embed/election.ts";
export type { FencedLock, Lock, LockOptions } from "./daemon/embed/lock.ts";
export type { Mirror, MirrorOptions } from "./daemon/embed/mirror.ts";
export type {
  Registration,
  RegistrationDefinition,
  RegistrationOptions,
  ServiceRegistration,
} from "./daemon/embed/registration.ts";
export type {
  Instance,
  Resolver,
  ResolverOptions,
  ServiceResolver,
} from "./daemon/embed/resolver.ts";
export type { SettingsDocument, SettingsSchema } from "./daemon/embed/settings/schema.ts";
export type { SettingsMirror, SettingsOptions } from "./daemon/embed/settings/settings.ts";
export type { KeyUpdate } from "./daemon/embed/update.ts";
export type { WatchOptions, WatchRequest } from "./daemon/embed/watch.ts";
export { type ErrorCode, KvorumError } from "./lib/util/errors.ts";
export type { JsonValue } from "./lib/util/json.ts";
