// Keeps a snapshot from granting what its caller, or the holder of an old token, does not have.
import { KvorumError } from "../../../lib/util/errors.ts";
import type { ServerContext } from "../../context.ts";
import {
  doAclsDescendFrom,
  findCluster,
  type KeepOptions,
  type SnapshotLineage,
  type StateStore,
} from "../../state/index.ts";

type Tables = StateStore["tables"];

const WORKLOAD_TABLES = [
  "services",
  "tasks",
  "volumes",
  "secrets",
  "configs",
  "resources",
] as const;

/** Throws an error with code `permission-denied` if the tables have workloads or their credentials. */
export function rejectWorkloads(tables: Tables): void {
  const { rows } = tables.objects;
  const hasKubernetes = findCluster(tables)?.kubernetes !== undefined;
  if (!hasKubernetes && WORKLOAD_TABLES.every((table) => rows[table].size === 0)) return;
  throw new KvorumError(
    "permission-denied",
    "Permission denied: only root and the agent's user may save or restore workloads. Run the command with sudo on the node itself, or add the address to http_config.allow_admin_from",
  );
}

/** Decides which ACLs apply after a restore. */
export function chooseKeptAccess(
  { state }: ServerContext,
  snapshot: SnapshotLineage,
  restoresAcls: boolean,
): Pick<KeepOptions, "acls" | "origin"> {
  const { clusterId, index } = snapshot;
  if (doAclsDescendFrom(state.tables, snapshot))
    return { acls: restoresAcls ? "backup" : "current" };
  return { acls: "backup", origin: clusterId === "" ? undefined : { clusterId, index } };
}
