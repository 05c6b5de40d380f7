// Records from which snapshots the ACLs descend. Restoring one of those keeps the current ACLs.
import { type AclHistory, ANONYMOUS_TOKEN_ID, type SnapshotOrigin } from "../../../model/index.ts";
import type { ClusterRow } from "../../../model/workload/index.ts";
import { MAX_ACL_ANCESTORS } from "../limits.ts";
import type { StateTables } from "../tables/tables.ts";

type Cluster = Pick<ClusterRow, "id" | "origin" | "aclHistory">;

/** What a snapshot says about where its ACLs come from. */
export interface SnapshotLineage extends SnapshotOrigin {
  /** When its ACLs were first enabled, in Unix milliseconds. `undefined` if they never were. */
  readonly aclsEnabledAt: number | undefined;
}

export function findCluster({ objects }: StateTables): ClusterRow | undefined {
  return objects.rows.clusters.valuesUnder("")[0];
}

/** The anonymous token is created with the ACLs, cannot be deleted, and is in Consul's format too. */
function findAclStart({ objects }: StateTables): number | undefined {
  return objects.rows.aclTokens.get(ANONYMOUS_TOKEN_ID)?.createdAt;
}

export function describeLineage(tables: StateTables, index: number): SnapshotLineage {
  return { clusterId: findCluster(tables)?.id ?? "", index, aclsEnabledAt: findAclStart(tables) };
}

/**
 * Reports whether a state's ACLs descend from a snapshot's. A snapshot that names no cluster, as one
 * in Consul's format, counts only if its ACLs began at the same moment.
 */
export function doAclsDescendFrom(current: StateTables, snapshot: SnapshotLineage): boolean {
  const { clusterId, index, aclsEnabledAt } = snapshot;
  const hasSameStart = aclsEnabledAt === findAclStart(current);
  if (aclsEnabledAt === undefined ? clusterId === "" : !hasSameStart) return false;
  const isSameCluster = (id: string): boolean =>
    id === clusterId || (aclsEnabledAt !== undefined && (id === "" || clusterId === ""));
  return listAncestors(findCluster(current), Number.MAX_SAFE_INTEGER).some(
    (span) => isSameCluster(span.clusterId) && span.from <= index && index <= span.to,
  );
}

/** Returns the history of ACLs that a restore at the index `since` has taken from a snapshot. */
export function inheritAclHistory(
  snapshotCluster: Cluster | undefined,
  snapshotIndex: number,
  since: number,
): AclHistory {
  const ancestors = listAncestors(snapshotCluster, snapshotIndex);
  return { since, ancestors: ancestors.slice(-MAX_ACL_ANCESTORS) };
}

/** Lists the states from which a cluster's ACLs at an index descend, oldest first. */
function listAncestors(cluster: Cluster | undefined, index: number): AclHistory["ancestors"] {
  const { id = "", origin, aclHistory } = cluster ?? {};
  const inherited = origin ? [{ clusterId: origin.clusterId, from: 0, to: origin.index }] : [];
  const { since = 0, ancestors = inherited } = aclHistory ?? {};
  return [...ancestors, { clusterId: id, from: since, to: index }];
}
