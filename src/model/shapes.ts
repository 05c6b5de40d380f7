import {
  byteString,
  bytes,
  count,
  dictionary,
  finite,
  flag,
  list,
  type Members,
  oneOf,
  optional,
  plain,
  real,
  record,
  type Shape,
  text,
  uint64,
  variants,
  whole,
} from "../lib/util/shape.ts";
import type { CatalogNode, Check, Registration, ServiceInstance } from "./catalog.ts";
import type { NodeCoordinate } from "./coordinate.ts";
import type { KvRead, KvWrite } from "./kv.ts";
import type { AutopilotConfig, PreparedQuery } from "./operator.ts";
import type { Removal, RemovalCutoffs } from "./removals.ts";
import type { Session, SessionRequest } from "./session.ts";
import type { TxnOp } from "./txn.ts";

// The one description of rows and of what stands in requests: it reads what comes from other servers, commands of the log, and snapshots.

type Unindexed<T> = Omit<T, "createIndex" | "modifyIndex">;
const indexes = { createIndex: whole, modifyIndex: whole };

const texts = optional(list(text));
const pairs = optional(dictionary(text));

const node: Members<Unindexed<CatalogNode>> = { id: text, node: text, address: text, datacenter: text, taggedAddresses: pairs, meta: pairs };
export const nodeShape = record<CatalogNode>({ ...node, ...indexes });
const nodeGiven = record<Unindexed<CatalogNode>>(node);

const service: Members<Unindexed<ServiceInstance>> = {
  node: text,
  id: text,
  kind: text,
  service: text,
  tags: texts,
  address: text,
  taggedAddresses: optional(dictionary(record({ address: text, port: whole }))),
  meta: pairs,
  port: whole,
  socketPath: optional(text),
  weights: record({ passing: whole, warning: whole }),
  enableTagOverride: flag,
  proxy: plain,
  connect: plain,
};
export const serviceShape = record<ServiceInstance>({ ...service, ...indexes });
const serviceGiven = record<Unindexed<ServiceInstance>>(service);

const check: Members<Unindexed<Check>> = {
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
export const checkShape = record<Check>({ ...check, ...indexes });
const checkGiven = record<Unindexed<Check>>(check);

export const registrationShape = record<Registration>({ node: nodeGiven, skipNodeUpdate: flag, service: optional(serviceGiven), checks: list(checkGiven) });

const times = { service: count, checks: list(count) };
export const heedsShape = record<RemovalCutoffs>({ ...times, registered: optional(record(times)) });
export const removalShape = record<Removal>({ node: text, serviceId: text, checkId: text, at: whole, index: whole, restored: optional(flag) });

const session: Members<Omit<SessionRequest, "behavior">> = {
  id: text,
  name: text,
  node: text,
  lockDelayNs: finite, // up to 2^63: beyond 2^53 a number has no single nanoseconds
  ttl: text,
  checks: optional(list(text)),
  nodeChecks: list(text),
  serviceChecks: optional(list(record({ id: text, namespace: text }))),
};
const behavior = oneOf("release", "delete");
export const sessionRequestShape = record<SessionRequest>({ ...session, behavior: text });
export const sessionShape = record<Session>({ ...session, behavior, ...indexes });
export const sessionGiven = record<Unindexed<Session>>({ ...session, behavior });

const query: Members<Unindexed<PreparedQuery>> = {
  id: text,
  name: text,
  session: text,
  token: text,
  template: record({ type: text, regexp: text, removeEmptyTags: flag }),
  service: record({
    service: text,
    failover: record({ nearestN: whole, datacenters: texts }),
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
export const queryShape = record<PreparedQuery>({ ...query, ...indexes });
export const queryGiven = record<Unindexed<PreparedQuery>>(query);

const autopilot: Members<Unindexed<AutopilotConfig>> = {
  cleanupDeadServers: flag,
  lastContactThresholdMs: finite,
  maxTrailingLogs: finite,
  minQuorum: finite,
  serverStabilizationTimeMs: finite,
  redundancyZoneTag: text,
  disableUpgradeMigration: flag,
  upgradeVersionTag: text,
};
export const autopilotShape = record<AutopilotConfig>({ ...autopilot, ...indexes });
export const autopilotGiven = record<Unindexed<AutopilotConfig>>(autopilot);

export const coordinateShape = record<NodeCoordinate>({
  node: text,
  segment: text,
  coord: record({ vec: list(real), error: real, adjustment: real, height: real }),
});

type Verb<T extends { readonly verb: string }, V extends T["verb"]> = Extract<T, { readonly verb: V }>;
const key = byteString;
const value = { key, value: bytes, flags: uint64 };
const writes: { readonly [V in KvWrite["verb"]]: Shape<Verb<KvWrite, V>> } = {
  set: record({ verb: oneOf("set"), ...value }),
  cas: record({ verb: oneOf("cas"), ...value, index: whole }),
  lock: record({ verb: oneOf("lock"), ...value, session: text }),
  unlock: record({ verb: oneOf("unlock"), ...value, session: text }),
  delete: record({ verb: oneOf("delete"), key }),
  "delete-cas": record({ verb: oneOf("delete-cas"), key, index: whole }),
  "delete-tree": record({ verb: oneOf("delete-tree"), prefix: key }),
};
const reads: { readonly [V in KvRead["verb"]]: Shape<Verb<KvRead, V>> } = {
  get: record({ verb: oneOf("get"), key }),
  "get-tree": record({ verb: oneOf("get-tree"), prefix: key }),
  "check-index": record({ verb: oneOf("check-index"), key, index: whole }),
  "check-session": record({ verb: oneOf("check-session"), key, session: text }),
  "check-not-exists": record({ verb: oneOf("check-not-exists"), key }),
};
export const kvWriteShape = variants<KvWrite>("verb", writes);

const verb = oneOf("get", "set", "cas", "delete", "delete-cas");
const ops: { readonly [K in TxnOp["kind"]]: Shape<Extract<TxnOp, { readonly kind: K }>> } = {
  kv: record({ kind: oneOf("kv"), op: variants<KvWrite | KvRead>("verb", { ...writes, ...reads }) }),
  node: record({ kind: oneOf("node"), verb, node: nodeGiven, index: whole }),
  service: record({ kind: oneOf("service"), verb, service: serviceGiven, index: whole }),
  check: record({ kind: oneOf("check"), verb, check: checkGiven, index: whole }),
  refused: record({ kind: oneOf("refused"), what: text }),
};
export const opShape = variants<TxnOp>("kind", ops);
