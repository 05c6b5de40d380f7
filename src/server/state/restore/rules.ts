// Declares what a restore does with each table. Every server applies these rules at the same log
// entry, so a change to their result must depend on the log version.
import { forgetWriterNames, restartHistory } from "../history/commands.ts";
import type { ObjectRows, ObjectTableName } from "../objects/table.ts";
import type { Steps } from "../steps.ts";
import { markTombstonesRestored } from "../tables/catalog-tombstones.ts";
import { fenceExpiryClock } from "../tables/kv-expiry.ts";
import type { SnapshotTable } from "../tables/table.ts";
import type { StateTables } from "../tables/tables.ts";
import {
  CLUSTER_FIELDS,
  type FieldSources,
  NETWORK_FIELDS,
  NODE_FIELDS,
  SERVICE_FIELDS,
  VOLUME_FIELDS,
} from "../workloads/restore/fields.ts";
import {
  mergeCluster,
  mergeNetworks,
  mergeNodes,
  mergeTasks,
  mergeTokens,
} from "../workloads/restore/membership.ts";
import { mergeServices } from "../workloads/restore/slots.ts";
import { mergeVolumes } from "../workloads/restore/volumes.ts";
import { applyAclChoice } from "./acls.ts";
import {
  copyCurrentRows,
  listRows,
  type Restore,
  type RestoreOptions,
  removeBackupRows,
} from "./context.ts";
import { keepMaintenance } from "./maintenance.ts";
import { keepSemaphoreHolders } from "./semaphores.ts";

type Merge = (restore: Restore) => Steps;

type ObjectRule<Row> =
  /** The table has the backup's rows. */
  | "backup"
  /** The table keeps the current rows. */
  | "current"
  /** The table has the rows of both. A current row replaces the backup's row with the same ID. */
  | "both"
  /** A function merges the tables. With `unchanged`, it selects rows but changes no field. */
  | { readonly merge: Merge; readonly fields: FieldSources<Row> | "unchanged" };

type StoreTableName = {
  [Name in keyof StateTables]: StateTables[Name] extends SnapshotTable ? Name : never;
}[keyof StateTables];

const STORE_RULES: Readonly<Record<StoreTableName, "backup" | Merge>> = {
  kv: keepSemaphoreHolders,
  keyTimers: fenceExpiryClock,
  tombstones: "backup",
  prefixIndexes: "backup",
  sessions: "backup",
  nodes: "backup",
  services: "backup",
  checks: "backup",
  lostServices: "backup",
  queries: "backup",
  coordinates: "backup",
  autopilot: "backup",
  indexes: "backup",
  retention: "backup",
  receipts: "backup",
  history: restartHistory,
  writerNames: ({ restored }) => forgetWriterNames(restored),
  removals: ({ restored }) => markTombstonesRestored(restored),
  maintenance: keepMaintenance,
  objects: mergeObjectTables,
};

/** The rules run in this order, so a merge function can read the restored tables above its own. */
export const OBJECT_RULES: { readonly [T in ObjectTableName]: ObjectRule<ObjectRows[T]> } = {
  // `acls.ts` overrides the rules of the ACL tables, and of Kubernetes' access, if they stay.
  aclPolicies: "backup",
  aclRoles: "backup",
  aclAuthMethods: "backup",
  aclBindingRules: "backup",
  configEntries: "backup",
  secrets: "backup",
  configs: "backup",
  endpoints: "backup",
  routes: "backup",
  resources: "backup",
  certificates: "backup",
  // A restore neither turns notifications off nor repeats them.
  receivers: "both",
  silences: "both",
  notices: "current",
  serverLosses: "current",
  clusters: { merge: mergeCluster, fields: CLUSTER_FIELDS },
  nodes: { merge: mergeNodes, fields: NODE_FIELDS },
  aclTokens: { merge: mergeTokens, fields: "unchanged" },
  networks: { merge: mergeNetworks, fields: NETWORK_FIELDS },
  tasks: { merge: mergeTasks, fields: "unchanged" },
  volumes: { merge: mergeVolumes, fields: VOLUME_FIELDS },
  // This rule also changes tasks and their Pods, once the volumes of their slots are known.
  services: { merge: mergeServices, fields: SERVICE_FIELDS },
};

/** Turns the state of a backup into the state that replaces the current one. */
export function* applyRestoreRules(options: RestoreOptions): Steps {
  const restore: Restore = { ...options, knownVolumes: new Map(), newerVolumes: [] };
  for (const rule of Object.values(STORE_RULES)) if (rule !== "backup") yield* rule(restore);
}

function* mergeObjectTables(restore: Restore): Steps {
  // Without a cluster row, the current state has no nodes or disks to merge.
  const canMerge =
    restore.callerTokenId !== undefined && listRows(restore.current, "clusters").length > 0;
  for (const table of Object.keys(OBJECT_RULES) as ObjectTableName[]) {
    const rule = OBJECT_RULES[table];
    if (rule === "current") yield* removeBackupRows(restore, table);
    if (rule === "current" || rule === "both") yield* copyCurrentRows(restore, table);
    if (typeof rule === "object" && canMerge) yield* rule.merge(restore);
  }
  yield* applyAclChoice(restore);
}
