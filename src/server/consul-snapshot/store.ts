import { decodePreparedQuery } from "../../model/index.ts";
import { type RecordConverter, readIndexes } from "./target.ts";

const NS_PER_MS = 1e6;

export const convertKvEntry: RecordConverter = (record, { rows }) =>
  rows.addKey({
    key: record.bytes("Key"),
    value: record.bytes("Value"),
    flags: record.uint64("Flags"),
    lockIndex: record.index("LockIndex"),
    session: record.text("Session"),
    createIndex: record.index("CreateIndex"),
    modifyIndex: record.index("ModifyIndex"),
  });

export const convertTombstone: RecordConverter = (record, { rows }) =>
  rows.addTombstone(record.bytes("Key"), record.index("ModifyIndex"));

export const convertSessionRecord: RecordConverter = (record, { rows }) => {
  const serviceChecks = record
    .structs("ServiceChecks")
    .map((check) => ({ id: check.text("ID"), namespace: check.text("Namespace") }));
  rows.addRow("sessions", {
    id: record.text("ID"),
    name: record.text("Name"),
    node: record.text("Node"),
    lockDelayNs: record.number("LockDelay"),
    behavior: record.text("Behavior") === "delete" ? "delete" : "release",
    ttl: record.text("TTL"),
    nodeChecks: record.texts("NodeChecks"),
    serviceChecks: record.has("ServiceChecks") ? serviceChecks : undefined,
    ...(record.has("Checks") ? { checks: record.texts("Checks") } : {}),
    ...readIndexes(record),
  });
};

export const convertPreparedQuery: RecordConverter = (record, target) => {
  const service = record.struct("Service");
  if (service.text("Peer") !== "" || service.text("SamenessGroup") !== "")
    return target.skip("peering", "for peer clusters");
  const failover = service.struct("Failover");
  const targets = failover.structs("Targets");
  const datacenters = targets.map((each) => each.text("Datacenter")).filter((name) => name !== "");
  if (datacenters.length < targets.length)
    target.warn(
      "peering",
      `Prepared query ${record.text("ID")} no longer fails over to peer clusters`,
    );
  const Failover =
    targets.length === 0 ? failover.toJson() : { NearestN: 0, Datacenters: datacenters };
  const json = { ...record.toJson(), Service: { ...service.toJson(), Failover } };
  target.rows.addRow("queries", {
    ...decodePreparedQuery(json, { loose: true }),
    ...readIndexes(record),
  });
};

export const convertAutopilotConfig: RecordConverter = (record, { rows }) =>
  rows.addRow("autopilot", {
    cleanupDeadServers: record.bool("CleanupDeadServers"),
    lastContactThresholdMs: record.number("LastContactThreshold") / NS_PER_MS,
    maxTrailingLogs: record.index("MaxTrailingLogs"),
    minQuorum: record.index("MinQuorum"),
    serverStabilizationTimeMs: record.number("ServerStabilizationTime") / NS_PER_MS,
    redundancyZoneTag: record.text("RedundancyZoneTag"),
    disableUpgradeMigration: record.bool("DisableUpgradeMigration"),
    upgradeVersionTag: record.text("UpgradeVersionTag"),
    ...readIndexes(record),
  });

/** Consul's table indexes that have the same name in Kvorum. */
export const TABLE_INDEXES = new Set([
  "kvs",
  "tombstones",
  "sessions",
  "nodes",
  "services",
  "checks",
  "prepared-queries",
  "coordinates",
  "service_last_extinction",
]);

export const OBJECT_INDEXES = new Map([
  ["acl-tokens", "aclTokens"],
  ["acl-policies", "aclPolicies"],
  ["acl-roles", "aclRoles"],
  ["acl-auth-methods", "aclAuthMethods"],
  ["acl-binding-rules", "aclBindingRules"],
  ["config-entries", "configEntries"],
] as const);

/**
 * Since Consul 1.13, catalog index names start with a peer name. This pattern matches the prefix
 * used for local data, which has no peer.
 */
const LOCAL_PEER_PREFIX = /^peer\.(~|internal):/;

/**
 * Converts an index record. It holds the last-modified index of a table or service, which is used
 * for blocking queries.
 */
export const convertTableIndex: RecordConverter = (record, { rows }) => {
  const name = record.text("Key").replace(LOCAL_PEER_PREFIX, "");
  const index = record.index("Value");
  if (TABLE_INDEXES.has(name)) rows.raiseIndex(name, index);
  else if (name.startsWith("service.")) rows.raiseIndex(name.toLowerCase(), index);
  else if (name === "acl-token-bootstrap") rows.markAclBootstrapped(index);
  for (const [consulName, table] of OBJECT_INDEXES)
    if (name === consulName) rows.raiseObjectIndex(table, index);
};
