// Keeps the running cluster's identity, keys, nodes and node tokens. Agents store the matching
// certificates, tokens and unlock key on disk, so the backup's values would lock them out.

import { type AclTokenRow, MANAGEMENT_POLICY_ID } from "../../../../model/index.ts";
import { type ClusterRow, isEndedState, type NodeRow } from "../../../../model/workload/index.ts";
import { REPLAY_RULES } from "../../replay-rules.ts";
import { inheritAclHistory } from "../../restore/acl-history.ts";
import { listRows, putRow, type Restore } from "../../restore/context.ts";
import type { Steps } from "../../steps.ts";
import type { StateTables } from "../../tables/tables.ts";
import { WATCH_TOPICS } from "../../topics.ts";
import { discardTask } from "./ended-tasks.ts";
import { CLUSTER_FIELDS, NODE_FIELDS, rewindFields } from "./fields.ts";

/** Replaces the backup's cluster row with the current one, but restores its settings. */
export function* mergeCluster(restore: Restore): Steps {
  const [cluster] = listRows(restore.current, "clusters");
  if (cluster === undefined) return;
  const [backupCluster] = listRows(restore.restored, "clusters");
  const backup = backupCluster ?? cluster;
  const { CAConfig, EncryptionConfig } = cluster.spec;
  restore.restored.objects.remove("clusters", backup.id);
  putRow(restore, "clusters", {
    ...(backup.kubernetes && { kubernetes: backup.kubernetes }),
    ...rewindFields(CLUSTER_FIELDS, cluster, backup),
    // The backup's pod templates and tasks hold signatures of this key.
    ...(backup.taskKey !== undefined && { taskKey: backup.taskKey }),
    ...describeRestore(restore, backupCluster),
    spec: { ...backup.spec, CAConfig, EncryptionConfig },
  });
  yield 1;
}

/** Returns the fields of the cluster row that record this restore. */
function describeRestore(restore: Restore, backup: ClusterRow | undefined): Partial<ClusterRow> {
  const { logVersion, origin, acls, undo, snapshotIndex, index } = restore;
  if (logVersion < REPLAY_RULES.aclHistory) return origin ? { origin } : {};
  return {
    ...(acls !== "current" && { aclHistory: inheritAclHistory(backup, snapshotIndex, index) }),
    ...(undo && { undo: { ...undo, index } }),
  };
}

/**
 * Replaces the backup's nodes with the current nodes, but restores their labels and availability
 * from the backup. Nodes are matched by ID, or by name if the ID is not in the backup.
 */
export function* mergeNodes(restore: Restore): Steps {
  const { current, restored, index } = restore;
  const backupNodes = listRows(restored, "nodes");
  const byId = new Map(backupNodes.map((node) => [node.id, node]));
  // A node that rejoined may be listed twice under one name. The newest entry wins.
  const byName = new Map(
    backupNodes
      .toSorted((a, b) => a.createIndex - b.createIndex)
      .map((node) => [node.agentName, node]),
  );
  for (const { id } of backupNodes) {
    restored.objects.remove("nodes", id);
    yield 1;
  }
  for (const node of listRows(current, "nodes")) {
    const backup = byId.get(node.id) ?? byName.get(node.agentName) ?? node;
    putRow(restore, "nodes", {
      ...rewindFields(NODE_FIELDS, node, backup),
      spec: mergeNodeSpec(node, backup),
    });
    restored.indexes.rows.set(WATCH_TOPICS.assignments(node.id), index);
    yield 1;
  }
  restored.indexes.rows.set(WATCH_TOPICS.nodePlaces, index);
}

function mergeNodeSpec(node: NodeRow, backup: NodeRow): NodeRow["spec"] {
  const Labels =
    backup.id === node.id ? backup.spec.Labels : { ...backup.spec.Labels, ...node.spec.Labels };
  return { ...backup.spec, Labels, Role: node.spec.Role };
}

/**
 * Replaces the backup's node tokens with the current ones. In a cluster with node tokens, also
 * preserves the caller's management token, for the restores that make no choice about the ACLs.
 */
export function* mergeTokens(restore: Restore): Steps {
  const { current, restored, index, callerTokenId = "" } = restore;
  for (const { id } of listNodeTokens(restored)) {
    restored.objects.remove("aclTokens", id);
    yield 1;
  }
  const nodeTokens = listNodeTokens(current);
  for (const token of nodeTokens) {
    putRow(restore, "aclTokens", token);
    yield 1;
  }

  const caller = current.objects.rows.aclTokens.get(callerTokenId);
  if (
    nodeTokens.length === 0 ||
    caller === undefined ||
    !caller.policies.some(({ id }) => id === MANAGEMENT_POLICY_ID)
  )
    return;
  if (restored.objects.findId("aclTokens", caller.secretId) !== undefined) return;
  putRow(restore, "aclTokens", caller);
  // Mark ACLs as bootstrapped. Otherwise, restoring a backup without ACLs would let anonymous
  // callers run `acl bootstrap`.
  if (restored.indexes.rows.get(WATCH_TOPICS.aclBootstrap) === undefined)
    restored.indexes.rows.set(WATCH_TOPICS.aclBootstrap, index);
}

/**
 * Discards the unfinished tasks of nodes that are no longer members, so that the scheduler replaces
 * them immediately. Finished tasks are retained so that completed jobs do not run again. The tasks
 * of members get a new index to invalidate the agents' caches.
 */
export function* mergeTasks(restore: Restore): Steps {
  for (const task of listRows(restore.restored, "tasks")) {
    yield 1;
    if (task.nodeId === "") continue;
    if (isMember(restore, task.nodeId)) putRow(restore, "tasks", task);
    else if (!isEndedState(task.status.state)) discardTask(restore, task);
  }
}

/** Detaches the containers of nodes that are no longer members. */
export function* mergeNetworks(restore: Restore): Steps {
  for (const network of listRows(restore.restored, "networks")) {
    yield 1;
    const containers = network.containers?.filter(({ nodeId }) => isMember(restore, nodeId));
    putRow(restore, "networks", containers === undefined ? network : { ...network, containers });
  }
}

function isMember({ current }: Restore, nodeId: string): boolean {
  return current.objects.rows.nodes.get(nodeId) !== undefined;
}

function listNodeTokens(tables: StateTables): readonly AclTokenRow[] {
  return listRows(tables, "aclTokens").filter(({ swarmNode }) => swarmNode !== undefined);
}
