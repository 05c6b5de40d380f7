import type { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import { type AclTokenRow, MANAGEMENT_POLICY_ID, type ObjectRow } from "../../../model/index.ts";
import {
  type ClusterRow,
  getVolumeLocalName,
  hasTransferEnded,
  interruptTransfer,
  isSameMachine,
  isTransferActive,
  type NodeRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { ObjectRows, ObjectTableName } from "../objects/table.ts";
import type { Steps } from "../steps.ts";
import type { StateTables } from "../tables/tables.ts";
import { WATCH_TOPICS } from "../topics.ts";
import { replaceEmptyClaimVolumes } from "./claims.ts";
import { hasEnded, keepSlotVolumes } from "./slots.ts";

export interface PreserveMembershipOptions {
  /** The state that the restore replaces. */
  readonly current: StateTables;
  /** The state from the backup. It is modified in place. */
  readonly restored: StateTables;
  /** Index at which the restore takes effect. */
  readonly index: number;
  /** Accessor ID of the token that requested the restore, or empty. */
  readonly callerTokenId: string;
  /** The cluster's log version before the restore. */
  readonly logVersion: number;
}

/** The log version from which a restore keeps what is known of lost tasks and of backups. */
const KEEP_HISTORY_LOG_VERSION = 5;

/**
 * Copies the running cluster's membership into a restored state. Membership consists of the
 * cluster's identity and keys, its nodes and their ACL tokens. Agents store the matching
 * certificates, tokens and unlock key on disk, so restoring the values from the backup would lock
 * the agents out. Every server runs this function when it applies the restore, so it must be
 * deterministic.
 */
export function* preserveMembershipOnRestore(transfer: PreserveMembershipOptions): Steps {
  const [cluster] = listRows(transfer.current, "clusters");
  if (cluster === undefined) return;
  keepCluster(transfer, cluster);
  yield* keepNodes(transfer);
  yield* keepTokens(transfer);
  yield* detachAbsentNodes(transfer);
  yield* keepVolumeLocations(transfer);
  yield* replaceEmptyClaimVolumes(transfer, (row) => putRow(transfer, "volumes", row));
  yield* dropFinishedRemovals(transfer);
  yield* keepSlotVolumes({
    ...transfer,
    putVolume: (row) => putRow(transfer, "volumes", row),
    putService: (row) => putRow(transfer, "services", row),
  });
  yield* keepBackupSeries(transfer);
  yield* endVolumeTransfers(transfer);
  if (transfer.logVersion < KEEP_HISTORY_LOG_VERSION) return;
  yield* dropEndedTasksOfDownNodes(transfer);
  yield* keepBackupResults(transfer);
}

/** Reports whether replacing the whole state would invalidate a node's certificate or token. */
export function wouldInvalidateCredentials(current: StateTables, restored: StateTables): boolean {
  const getCa = (tables: StateTables): string | undefined =>
    listRows(tables, "clusters")[0]?.authority.certificate;
  const usesCertificates = listRows(current, "nodes").some(({ issuer }) => issuer !== undefined);
  if (usesCertificates && getCa(current) !== getCa(restored)) return true;
  return listNodeTokens(current).some(
    ({ id }) => restored.objects.rows.aclTokens.get(id) === undefined,
  );
}

/**
 * Merges the two cluster rows. The settings that services and networks depend on come from the
 * backup, and the identity and keys come from the running cluster.
 */
function keepCluster(transfer: PreserveMembershipOptions, cluster: ClusterRow): void {
  const [backup = cluster] = listRows(transfer.restored, "clusters");
  const { CAConfig, EncryptionConfig } = cluster.spec;
  const { defaultAddressPools, subnetSize } = backup;
  transfer.restored.objects.remove("clusters", backup.id);
  putRow(transfer, "clusters", {
    ...(backup.kubernetes && { kubernetes: backup.kubernetes }),
    ...cluster,
    spec: { ...backup.spec, CAConfig, EncryptionConfig },
    defaultAddressPools,
    subnetSize,
  });
}

/**
 * Replaces the backup's nodes with the current nodes, but restores their labels and availability
 * from the backup. Nodes are matched by ID, or by name if the ID is not in the backup.
 */
function* keepNodes(transfer: PreserveMembershipOptions): Steps {
  const { current, restored, index } = transfer;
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
    putRow(transfer, "nodes", {
      ...node,
      spec: restoreNodeSpec(node, byId.get(node.id) ?? byName.get(node.agentName)),
    });
    restored.indexes.rows.set(WATCH_TOPICS.assignments(node.id), index);
    yield 1;
  }
  restored.indexes.rows.set(WATCH_TOPICS.nodePlaces, index);
}

function restoreNodeSpec(node: NodeRow, backup: NodeRow | undefined): NodeRow["spec"] {
  if (backup === undefined) return node.spec;
  const Labels =
    backup.id === node.id ? backup.spec.Labels : { ...backup.spec.Labels, ...node.spec.Labels };
  return { ...backup.spec, Labels, Role: node.spec.Role };
}

/**
 * Replaces the backup's node tokens with the current ones. Also preserves the management token that
 * requested the restore, because the operator may not know any token in the backup. In a cluster
 * without node tokens, a restore replaces every token, as in Consul.
 */
function* keepTokens(transfer: PreserveMembershipOptions): Steps {
  const { current, restored, index, callerTokenId } = transfer;
  for (const { id } of listNodeTokens(restored)) {
    restored.objects.remove("aclTokens", id);
    yield 1;
  }
  const nodeTokens = listNodeTokens(current);
  for (const token of nodeTokens) {
    putRow(transfer, "aclTokens", token);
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
  putRow(transfer, "aclTokens", caller);
  // Mark ACLs as bootstrapped. Otherwise, restoring a backup without ACLs would let anonymous
  // callers run `acl bootstrap`.
  if (restored.indexes.rows.get(WATCH_TOPICS.aclBootstrap) === undefined)
    restored.indexes.rows.set(WATCH_TOPICS.aclBootstrap, index);
}

/**
 * Deletes the unfinished tasks and network attachments of nodes that are no longer cluster members,
 * so that the scheduler replaces the tasks immediately. Finished tasks are retained so that
 * completed jobs do not run again. The remaining rows get a new index to invalidate the agents'
 * caches.
 */
function* detachAbsentNodes(transfer: PreserveMembershipOptions): Steps {
  const { objects } = transfer.restored;
  const isMember = (nodeId: string): boolean => objects.rows.nodes.get(nodeId) !== undefined;
  for (const task of listRows(transfer.restored, "tasks")) {
    yield 1;
    if (task.nodeId === "") continue;
    if (isMember(task.nodeId)) putRow(transfer, "tasks", task);
    else if (!hasEnded(task.status.state)) objects.remove("tasks", task.id);
  }
  for (const network of listRows(transfer.restored, "networks")) {
    yield 1;
    const containers = network.containers?.filter(({ nodeId }) => isMember(nodeId));
    putRow(transfer, "networks", containers === undefined ? network : { ...network, containers });
  }
}

/**
 * Deletes the restored tasks that have ended or been deleted since the backup, if their node is
 * down. That node cannot report their end again, so a StatefulSet would wait for it instead of
 * running the pod elsewhere. A job's task stays, because its node knows whether it has completed.
 */
function* dropEndedTasksOfDownNodes({ current, restored }: PreserveMembershipOptions): Steps {
  for (const { id, nodeId, status, jobIteration } of listRows(restored, "tasks")) {
    yield 1;
    if (hasEnded(status.state) || jobIteration !== undefined) continue;
    if (current.objects.rows.nodes.get(nodeId)?.status.state !== "down") continue;
    const latest = current.objects.rows.tasks.get(id);
    if (latest === undefined || hasEnded(latest.status.state)) restored.objects.remove("tasks", id);
  }
}

/**
 * Keeps the location of each volume that has changed nodes since the backup, because a restore does
 * not move the data back. Only rows of log version 4 have a generation.
 */
function* keepVolumeLocations(transfer: PreserveMembershipOptions): Steps {
  // A volume that was forgotten and then adopted has a new ID, but the same name on its old node.
  const moved = new Map<string, VolumeRow>();
  for (const row of listRows(transfer.current, "volumes")) {
    yield 1;
    for (const { agentId } of row.staleCopies ?? [])
      moved.set(`${agentId} ${getVolumeLocalName(row)}`, row);
  }
  // An earlier restore may have forgotten a move, of which only the labels on the nodes remain.
  const reported = new Map<string, { readonly node: NodeRow; readonly generation: number }>();
  for (const node of listRows(transfer.current, "nodes")) {
    yield 1;
    for (const { id = "", generation = 0 } of node.inventory?.volumes ?? [])
      if (generation > (reported.get(id)?.generation ?? 0)) reported.set(id, { node, generation });
  }
  const findReported = (backup: VolumeRow): VolumeRow | undefined => {
    const { node, generation = 0 } = reported.get(backup.id) ?? {};
    if (node === undefined || generation <= (backup.generation ?? 0)) return undefined;
    const binding = { ...toVolumeNodeRef(node.id, node), index: transfer.index };
    const staleCopies = backup.staleCopies?.filter((copy) => !isSameMachine(copy, binding)) ?? [];
    return { ...backup, binding, generation, staleCopies };
  };
  for (const backup of listRows(transfer.restored, "volumes")) {
    yield 1;
    const place = `${backup.binding?.agentId} ${getVolumeLocalName(backup)}`;
    const current =
      transfer.current.objects.rows.volumes.get(backup.id) ??
      moved.get(place) ??
      findReported(backup);
    if (current?.binding === undefined || backup.removing === true) continue;
    const { binding, generation = 0, staleCopies = [], updatedAt: since } = current;
    if (generation === 0 || (current.id === backup.id && generation < (backup.generation ?? 0)))
      continue;
    // The backup's slots find the volume through this entry, even if the copy has been deleted.
    const { nodeId = "", agentId = "", hostname = "" } = backup.binding ?? {};
    const isListed =
      nodeId === "" || [binding, ...staleCopies].some((one) => one.agentId === agentId);
    const copies = isListed ? staleCopies : [...staleCopies, { nodeId, agentId, hostname, since }];
    const spec = {
      ...backup.spec,
      ...(current.spec.LocalName && { LocalName: current.spec.LocalName }),
    };
    putRow(transfer, "volumes", {
      ...backup,
      spec,
      binding,
      generation,
      staleCopies: copies,
      data: "required",
    });
  }
}

/**
 * Drops the backup's requests to delete data, unless they are still pending. A newer volume may have
 * the same name by now. Only rows of log version 4 have `data`.
 */
function* dropFinishedRemovals({ current, restored }: PreserveMembershipOptions): Steps {
  for (const { id, removing, data } of listRows(restored, "volumes")) {
    yield 1;
    if (removing === true && data !== undefined && !current.objects.rows.volumes.get(id)?.removing)
      restored.objects.remove("volumes", id);
  }
}

/**
 * Keeps each volume's current series of backups, which identifies the data on its disk. Only rows of
 * log version 4 have a series.
 */
function* keepBackupSeries(options: PreserveMembershipOptions): Steps {
  for (const row of listRows(options.restored, "volumes")) {
    yield 1;
    const current = options.current.objects.rows.volumes.get(row.id);
    const series = current?.backup?.series;
    if (current === undefined || series?.id === row.backup?.series?.id) continue;
    const { series: _series, ...state } = row.backup ?? {};
    putRow(options, "volumes", { ...row, backup: { ...state, ...(series && { series }) } });
  }
}

/**
 * Keeps the time and result of each volume's last backup, because a restore does not change the
 * repository. Forgets a backup that was running in the snapshot and has ended since.
 */
function* keepBackupResults(options: PreserveMembershipOptions): Steps {
  for (const { hold, ...row } of listRows(options.restored, "volumes")) {
    yield 1;
    const latest = options.current.objects.rows.volumes.get(row.id)?.backup;
    if (latest === undefined) continue;
    const { job: latestJob, ...results } = latest;
    const { job } = row.backup ?? {};
    const hasJobEnded = job?.kind === "backup" && job.id !== latestJob?.id;
    putRow(options, "volumes", {
      ...row,
      ...(hold && !(hasJobEnded && hold.id === job.id) && { hold }),
      backup: { ...results, ...(job && !hasJobEnded && { job }) },
    });
  }
}

/**
 * Forgets the transfers in the backup, which have ended since, and fails those in progress, because
 * the restored tasks may write to their volumes. An import that has written keeps its hold until
 * its node has finished.
 */
function* endVolumeTransfers(options: PreserveMembershipOptions): Steps {
  for (const current of listRows(options.current, "volumes")) {
    yield 1;
    const backup = options.restored.objects.rows.volumes.get(current.id);
    if (backup === undefined || current.transfer === undefined) continue;
    const transfer = isTransferActive(current)
      ? interruptTransfer(current.transfer, "the cluster was restored")
      : current.transfer;
    const { hold: backupHold, ...row } = backup;
    const unrelatedHold = backupHold?.id === backup.transfer?.id ? undefined : backupHold;
    const hold = hasTransferEnded(transfer) ? unrelatedHold : current.hold;
    putRow(options, "volumes", { ...row, transfer, ...(hold && { hold }) });
  }
}

function putRow<T extends ObjectTableName>(
  { restored, index }: PreserveMembershipOptions,
  table: T,
  row: ObjectRows[T] & ObjectRow,
): void {
  restored.objects.put(table, { ...row, modifyIndex: index });
  restored.indexes.rows.set(WATCH_TOPICS.objects(table), index);
}

function listRows<T extends ObjectTableName>(
  tables: StateTables,
  table: T,
): readonly ObjectRows[T][] {
  const rows: CowTree<ObjectRows[T]> = tables.objects.rows[table];
  return rows.valuesUnder("");
}

function listNodeTokens(tables: StateTables): readonly AclTokenRow[] {
  return listRows(tables, "aclTokens").filter(({ swarmNode }) => swarmNode !== undefined);
}
