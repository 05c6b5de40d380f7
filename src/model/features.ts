// What each release adds to the log and to RPC. Code asks for a feature by name, never by number.
import { KvorumError, UPGRADE_REQUIRED_DETAIL } from "../lib/util/errors.ts";

/** The newest log version that this build can read. Agents announce it when they connect. */
export const LOG_VERSION = 10;

/**
 * The release with the previous data format, which is the oldest whose servers can share a cluster
 * with this one. A leader raises the cluster to its log version before any other write, so features
 * up to it need no check.
 */
export const PREVIOUS_RELEASE = { name: "0.5.0", logVersion: 9 } as const;

/**
 * While this key exists, the cluster keeps the data format of the previous release. The hold is a
 * key because the previous release can store one, but would reject a new setting or log command.
 */
export const UPGRADE_HOLD_KEY = "kvorum/upgrade/hold";

/**
 * Specifies what the sender does with a field that the receiver is too old to know.
 *
 * With `keep`, it sends the field, which the receiver ignores. In the log, use this only for advisory
 * fields of orchestrator and ACL rows, which older servers store without interpreting.
 *
 * With `omit`, the leader writes the command without the field. Controllers must tolerate the
 * missing field, and must not retry the write in a loop.
 *
 * With `reject`, the call or write fails with code `unavailable`.
 */
type SkewPolicy = "keep" | "omit" | "reject";

export type FieldVersion = readonly [since: number, policy: SkewPolicy];

/**
 * A field's path is the name of a table, command or method, a slash, and property names separated by
 * dots. Arrays add no segment, and `*` stands for the keys of a dictionary, or for every method. A
 * suffix `=value` declares a new value of an enumeration. A path covers everything nested in it.
 * `test/architecture/stored-fields.test.ts` fails for a new field that no feature lists.
 */
interface Feature {
  /** The log version that introduced the feature. */
  readonly since: number;
  readonly storedFields?: Readonly<Record<string, SkewPolicy>>;
  readonly rpcFields?: Readonly<Record<string, Exclude<SkewPolicy, "omit">>>;
}

export const FEATURES = {
  // A client agent or another datacenter can still call servers of any release.
  "fields of current Consul": {
    since: 3,
    rpcFields: {
      "Catalog.Register/registration.service.ports": "reject",
      "Txn.Apply/ops.service.ports": "reject",
      "Acl.Bootstrap/secretId": "reject",
      "Acl.Write/input.token.templatedPolicies": "reject",
      "Acl.Write/input.role.templatedPolicies": "reject",
    },
  },
  "keys that expire": {
    since: 7,
    rpcFields: {
      "KV.Apply/write.expiresAfterMs": "reject",
      "Txn.Apply/ops.op.expiresAfterMs": "reject",
    },
  },
  "write IDs": {
    since: 10,
    rpcFields: { "*/options.writeId": "reject", "*/options.callerKey": "keep" },
  },
  "lost services": {
    since: 10,
    storedFields: {
      "catalog.deregister/cause": "omit",
      "catalog.lostServices/at": "omit",
      "catalog.lostServices/cause": "omit",
      "catalog.lostServices/node": "omit",
      "catalog.lostServices/service": "omit",
      "txn/ops.isExpired": "omit",
      "txn.remove/ops.isExpired": "omit",
    },
    rpcFields: {
      "Catalog.Deregister/isExpired": "keep",
      "Txn.Apply/ops.isExpired": "keep",
      "Txn.Read/ops.isExpired": "keep",
    },
  },
  "rollouts that follow availability": {
    since: 10,
    storedFields: {
      "services/health.isRejected": "keep",
      "services/versions.isRejected": "keep",
      "tasks/fillsEmptySlot": "keep",
    },
    rpcFields: {
      "Stream.Open/request.action.arriving.task.fillsEmptySlot": "keep",
      "Swarm.Traffic/signals.requests.revisions": "keep",
      "Swarm.Traffic/signals.requests.revisions.hasJustFailed": "keep",
    },
  },
  "requests that hang or break off": {
    since: 10,
    rpcFields: {
      "Swarm.Traffic/signals.requests.isBroken": "keep",
      "Swarm.Traffic/signals.requests.revisions.clientErrors": "keep",
      "Swarm.Traffic/signals.requests.revisions.hung": "keep",
      "Swarm.Traffic/signals.requests.revisions.waiting": "keep",
      "Swarm.Traffic/signals.requests.revisions.waitSeconds": "keep",
      "Swarm.Traffic/signals.requests.revisions.longestWaitSeconds": "keep",
      "Swarm.Traffic/signals.requests.revisions.overall": "keep",
    },
  },
  "kv undo": {
    since: 10,
    rpcFields: {
      "History.Restore/changeId": "keep",
      "History.Restore/operation": "keep",
      "History.Restore/hasMore": "keep",
      "History.Restore/atomic": "reject",
    },
  },
  "directories of volumes": {
    since: 10,
    storedFields: { "volumes/directoryId": "omit" },
    rpcFields: { "Swarm.Report/report.volumeDirectory": "keep" },
  },
  // Under an older leader, an empty volume keeps pinning its job.
  "empty volumes of jobs": { since: 10, rpcFields: { "Swarm.Report/report.emptyVolumes": "keep" } },
  "services in key history": { since: 10 },
  "instance events": {
    since: 10,
    rpcFields: { "Journal.Read/instances": "keep" },
  },
  "atomic plans": {
    since: 10,
    storedFields: { "tasks/editIndex": "keep", "swarm.report/epoch": "omit" },
    rpcFields: { "Stream.Open/request.action.arriving.task.editIndex": "keep" },
  },
  "sessions of tasks": {
    since: 10,
    storedFields: { "session.create/session.taskId": "omit", "catalog.sessions/taskId": "omit" },
  },
  "epochs of read floors": { since: 10, rpcFields: { "*/options.floorEpoch": "keep" } },
  "machine probes": { since: 10, storedFields: { "nodes/status.machineAnswers": "keep" } },
  "kvorum recover": { since: 10, rpcFields: { "Status.Recovery/step": "reject" } },
  "probes of servers": { since: 10, rpcFields: { "Status.Leader/needsContact": "keep" } },
  // An older server authorizes a sync with the token of the registration alone.
  "syncs with the node's token": {
    since: 10,
    rpcFields: {
      "Catalog.Register/nodeToken": "keep",
      "Catalog.Deregister/nodeToken": "keep",
      "Catalog.NodeServices/byOwner": "keep",
      "Health.Node/byOwner": "keep",
    },
  },
} as const satisfies Readonly<Record<string, Feature>>;

export function hasFeature(logVersion: number, name: keyof typeof FEATURES): boolean {
  return logVersion >= FEATURES[name].since;
}

/** Returns the versions of all features' fields of one kind, by path. */
export function listFieldVersions(
  kind: "storedFields" | "rpcFields",
): Readonly<Record<string, FieldVersion>> {
  return Object.fromEntries(
    Object.values<Feature>(FEATURES).flatMap(({ since, [kind]: fields = {} }) =>
      Object.entries(fields).map(([path, policy]) => [path, [since, policy]]),
    ),
  );
}

/** Returns the error for a request that a server of the cluster is too old to carry out. */
export function createUpgradeRequiredError(feature: string): KvorumError {
  return new KvorumError(
    "unavailable",
    `Cannot use ${feature}: a server of this cluster runs an older version of Kvorum or has not reported its version. ` +
      "Upgrade or remove that server, finalize the upgrade if it is held, then try again",
    { detail: UPGRADE_REQUIRED_DETAIL },
  );
}
