// Keeps a snapshot from granting what its caller, or the holder of an old token, does not have.
import { KvorumError } from "../../../lib/util/errors.ts";
import type { SnapshotOrigin } from "../../../model/index.ts";
import type { ClusterRow } from "../../../model/workload/index.ts";
import type { ServerContext } from "../../context.ts";
import { isOwnPast, type KeepOptions, type StateStore } from "../../state/index.ts";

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
export function rejectWorkloads({ objects: { rows } }: Tables): void {
  const hasKubernetes = findCluster(rows)?.kubernetes !== undefined;
  if (!hasKubernetes && WORKLOAD_TABLES.every((table) => rows[table].size === 0)) return;
  throw new KvorumError(
    "permission-denied",
    "Permission denied: only root and the agent's user may save or restore workloads. Run the command with sudo on the node itself, or add the address to http_config.allow_admin_from",
  );
}

export function findCluster(rows: Tables["objects"]["rows"]): ClusterRow | undefined {
  return rows.clusters.valuesUnder("")[0];
}

/**
 * Decides what a restore keeps. `origin` is missing for a snapshot of Consul or of data format 1.
 */
export function chooseKeptAccess(
  { state }: ServerContext,
  origin: SnapshotOrigin | undefined,
  restoresAcls: boolean,
): Omit<KeepOptions, "tokenId"> {
  if (origin === undefined || !isOwnPast(state.workloads.view().cluster, origin)) return { origin };
  return { acls: restoresAcls ? "backup" : "current" };
}
