import {
  byteString,
  bytes,
  count,
  dictionary,
  type FieldSchemas,
  finite,
  flag,
  integer,
  list,
  oneOf,
  optional,
  plain,
  real,
  record,
  type Schema,
  text,
  uint64,
  variants,
} from "../lib/util/schema.ts";
import type { CatalogNode, Check, Registration, ServiceInstance } from "./catalog.ts";
import type { NodeCoordinate } from "./coordinate.ts";
import type { KvRead, KvWrite } from "./kv.ts";
import type { AutopilotConfig, PreparedQuery } from "./operator.ts";
import type { RemovalCutoffs, RemovalTombstone } from "./removals.ts";
import type { Session, SessionRequest } from "./session.ts";
import type { TxnOp } from "./txn.ts";

// Schemas for rows and request fields. They decode RPCs from other servers, log commands and
// snapshots.

type Unindexed<T> = Omit<T, "createIndex" | "modifyIndex">;
const indexes = { createIndex: integer, modifyIndex: integer };

const texts = optional(list(text));
const pairs = optional(dictionary(text));

const node: FieldSchemas<Unindexed<CatalogNode>> = {
  id: text,
  node: text,
  address: text,
  datacenter: text,
  taggedAddresses: pairs,
  meta: pairs,
};
export const nodeSchema = record<CatalogNode>({ ...node, ...indexes });
const nodeInputSchema = record<Unindexed<CatalogNode>>(node);

const service: FieldSchemas<Unindexed<ServiceInstance>> = {
  node: text,
  id: text,
  kind: text,
  service: text,
  tags: texts,
  address: text,
  taggedAddresses: optional(dictionary(record({ address: text, port: integer }))),
  meta: pairs,
  port: integer,
  ports: optional(list(record({ name: text, port: integer, isDefault: flag }))),
  socketPath: optional(text),
  weights: record({ passing: integer, warning: integer }),
  enableTagOverride: flag,
  proxy: plain,
  connect: plain,
};
export const serviceSchema = record<ServiceInstance>({ ...service, ...indexes });
const serviceInputSchema = record<Unindexed<ServiceInstance>>(service);

const check: FieldSchemas<Unindexed<Check>> = {
  node: text,
  checkId: text,
  name: text,
  status: text,
  notes: text,
  output: text,
  serviceId: text,
  serviceName: text,
  serviceTags: list(text),
  type: text,
  definition: plain,
};
export const checkSchema = record<Check>({ ...check, ...indexes });
const checkInputSchema = record<Unindexed<Check>>(check);

export const registrationSchema = record<Registration>({
  node: nodeInputSchema,
  skipNodeUpdate: flag,
  service: optional(serviceInputSchema),
  checks: list(checkInputSchema),
});

const times = { service: count, checks: list(count) };
export const removalCutoffsSchema = record<RemovalCutoffs>({
  ...times,
  registered: optional(record(times)),
});
export const removalSchema = record<RemovalTombstone>({
  node: text,
  serviceId: text,
  checkId: text,
  at: integer,
  index: integer,
  restored: optional(flag),
});

const session: FieldSchemas<Omit<SessionRequest, "behavior">> = {
  id: text,
  name: text,
  node: text,
  lockDelayNs: finite, // Up to 2^63. Values above 2^53 lose nanosecond precision.
  ttl: text,
  checks: optional(list(text)),
  nodeChecks: list(text),
  serviceChecks: optional(list(record({ id: text, namespace: text }))),
};
const behavior = oneOf("release", "delete");
export const sessionRequestSchema = record<SessionRequest>({ ...session, behavior: text });
export const sessionSchema = record<Session>({ ...session, behavior, ...indexes });
export const sessionInputSchema = record<Unindexed<Session>>({ ...session, behavior });

const query: FieldSchemas<Unindexed<PreparedQuery>> = {
  id: text,
  name: text,
  session: text,
  token: text,
  template: record({ type: text, regexp: text, removeEmptyTags: flag }),
  service: record({
    service: text,
    failover: record({ nearestN: integer, datacenters: texts }),
    onlyPassing: flag,
    ignoreCheckIds: texts,
    near: text,
    tags: texts,
    nodeMeta: pairs,
    serviceMeta: pairs,
    connect: flag,
  }),
  dns: record({ ttl: text }),
};
export const querySchema = record<PreparedQuery>({ ...query, ...indexes });
export const queryInputSchema = record<Unindexed<PreparedQuery>>(query);

const autopilot: FieldSchemas<Unindexed<AutopilotConfig>> = {
  cleanupDeadServers: flag,
  lastContactThresholdMs: finite,
  maxTrailingLogs: finite,
  minQuorum: finite,
  serverStabilizationTimeMs: finite,
  redundancyZoneTag: text,
  disableUpgradeMigration: flag,
  upgradeVersionTag: text,
};
export const autopilotSchema = record<AutopilotConfig>({ ...autopilot, ...indexes });
export const autopilotInputSchema = record<Unindexed<AutopilotConfig>>(autopilot);

export const coordinateSchema = record<NodeCoordinate>({
  node: text,
  segment: text,
  coord: record({ vec: list(real), error: real, adjustment: real, height: real }),
});

type Verb<T extends { readonly verb: string }, V extends T["verb"]> = Extract<
  T,
  { readonly verb: V }
>;
const key = byteString;
const value = { key, value: bytes, flags: uint64 };
const writes: { readonly [V in KvWrite["verb"]]: Schema<Verb<KvWrite, V>> } = {
  set: record({ verb: oneOf("set"), ...value }),
  cas: record({ verb: oneOf("cas"), ...value, index: integer }),
  lock: record({ verb: oneOf("lock"), ...value, session: text }),
  unlock: record({ verb: oneOf("unlock"), ...value, session: text }),
  delete: record({ verb: oneOf("delete"), key }),
  "delete-cas": record({ verb: oneOf("delete-cas"), key, index: integer }),
  "delete-tree": record({ verb: oneOf("delete-tree"), prefix: key }),
};
const reads: { readonly [V in KvRead["verb"]]: Schema<Verb<KvRead, V>> } = {
  get: record({ verb: oneOf("get"), key }),
  "get-or-empty": record({ verb: oneOf("get-or-empty"), key }),
  "get-tree": record({ verb: oneOf("get-tree"), prefix: key }),
  "check-index": record({ verb: oneOf("check-index"), key, index: integer }),
  "check-session": record({ verb: oneOf("check-session"), key, session: text }),
  "check-not-exists": record({ verb: oneOf("check-not-exists"), key }),
};
export const kvWriteSchema = variants<KvWrite>("verb", writes);

const verb = oneOf("get", "set", "cas", "delete", "delete-cas");
const ops: { readonly [K in TxnOp["kind"]]: Schema<Extract<TxnOp, { readonly kind: K }>> } = {
  kv: record({
    kind: oneOf("kv"),
    op: variants<KvWrite | KvRead>("verb", { ...writes, ...reads }),
  }),
  node: record({ kind: oneOf("node"), verb, node: nodeInputSchema, index: integer }),
  service: record({ kind: oneOf("service"), verb, service: serviceInputSchema, index: integer }),
  check: record({ kind: oneOf("check"), verb, check: checkInputSchema, index: integer }),
  refused: record({ kind: oneOf("refused"), what: text }),
};
export const txnOpSchema = variants<TxnOp>("kind", ops);
