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
export type {
  ChangeOptions,
  KeyChange,
  KeyChangeOptions,
  KeyEvent,
  Mirror,
  MirrorOptions,
  SettingsDocument,
  SettingsMirror,
  SettingsOptions,
  SettingsSchema,
  WatchOptions,
  WatchRequest,
} from "./api/mirror/index.ts";
export type { ConsumerList, ListedConsumer } from "./lib/util/consumers.ts";
export { type ErrorCode, KvorumError } from "./lib/util/errors.ts";
export type { JsonValue } from "./lib/util/json.ts";
export type { AgentApi } from "./library/apis/agent.ts";
export type {
  CatalogApi,
  CatalogRegistration,
  HealthApi,
  InstanceOptions,
} from "./library/apis/catalog.ts";
export type { EventApi, FireOptions, UserEvent } from "./library/apis/events.ts";
export type {
  MessageOptions,
  ReadOptions,
  RequestOptions,
  WriteOptions,
} from "./library/apis/request.ts";
export type { Session, SessionApi, SessionDefinition } from "./library/apis/sessions.ts";
export type { StatusApi } from "./library/apis/status.ts";
export type { KvOperation, TransactionResult } from "./library/apis/transactions.ts";
export type * from "./library/apis/types.ts";
export type {
  Deployment,
  ObjectChange,
  Project,
  WorkloadApi,
  WorkloadTask,
} from "./library/apis/workloads.ts";
export type { ServiceCallOptions } from "./library/calls/custom-call.ts";
export type { ServiceFetchOptions } from "./library/calls/fetch.ts";
export type { RetryOptions } from "./library/calls/service-call.ts";
export { Client } from "./library/client.ts";
export type { DrainOptions } from "./library/drain.ts";
export type { ElectionOptions } from "./library/election.ts";
export type { FencedLock, Lock, LockOptions } from "./library/lock.ts";
export type {
  Registration,
  RegistrationDefinition,
  RegistrationOptions,
  ServiceRegistration,
} from "./library/registration.ts";
export type {
  Instance,
  Resolver,
  ResolverOptions,
  ServiceResolver,
} from "./library/resolver.ts";
export type { ServiceChange, ServiceEvent } from "./library/service-changes.ts";
export type { KeyUpdate } from "./library/update.ts";
