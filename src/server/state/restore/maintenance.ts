import {
  isMaintenanceMode,
  type MaintenanceDecision,
  SERF_CHECK_ID,
} from "../../../model/index.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Steps } from "../steps.ts";
import { findCheck } from "../tables/checks.ts";
import { buildCompoundKeyPrefix } from "../tables/keys.ts";
import { hasMaintenanceTarget, showMaintenance } from "../tables/maintenance.ts";
import {
  findMaintenance,
  listNodeMaintenance,
  listUnrecordedMaintenance,
  putMaintenance,
  removeMaintenance,
} from "../tables/maintenance-rows.ts";
import { deleteNode, findNode } from "../tables/nodes.ts";
import type { StateTables } from "../tables/tables.ts";
import { WriteTx } from "../tx.ts";
import { NO_STAMP } from "../write-stamp.ts";
import { findCluster } from "./acl-history.ts";
import type { Restore } from "./context.ts";

/**
 * A maintenance describes a machine as it is now, so a restore neither ends nor revives one. The
 * backup decides only about the nodes that the cluster does not know, as after a disaster.
 */
export function* keepMaintenance(restore: Restore): Steps {
  const { current, restored, index, logVersion, timeMs = 0 } = restore;
  if (logVersion < REPLAY_RULES.storedMaintenance) return;
  const tx = new WriteTx(restored, index, logVersion, { ...NO_STAMP, timeMs });
  for (const decision of listDecisions(restored, 0)) {
    if (isKnownFromBackupAtMost(current, decision))
      putMaintenance(tx, { ...decision, isFromBackup: true });
    else removeMaintenance(tx, decision);
    yield 1;
  }
  for (const decision of listDecisions(current, index)) {
    if (decision.isFromBackup !== true) putMaintenance(tx, { ...decision, index });
    yield 1;
  }
  yield* deleteDepartedAgents(tx, restore);
  const checks = restored.checks.by.trouble.valuesUnder(buildCompoundKeyPrefix("critical"));
  for (const check of checks.filter(isMaintenanceMode)) {
    showMaintenance(tx, check);
    yield 1;
  }
  for (const decision of restored.maintenance.rows.valuesUnder("")) {
    if (decision.isActive) showOrRecordAbsence(tx, decision);
    yield 1;
  }
  yield* tx.runDeferred();
}

/**
 * Deletes the nodes of agents that are known to be gone, which would get traffic until the leader
 * finds that no member has their name. A machine in maintenance can have had any of those names.
 */
function* deleteDepartedAgents(tx: WriteTx, restore: Restore): Steps {
  const { current, restored, acls, snapshotIndex } = restore;
  const active = current.maintenance.rows.valuesUnder("").filter(({ isActive }) => isActive);
  const clusterId = findCluster(current)?.id;
  const isOwnCluster =
    acls === "current" || (clusterId !== undefined && clusterId === findCluster(restored)?.id);
  const isOwnPast = isOwnCluster && current.indexOf("nodes") > snapshotIndex;
  // Another cluster's snapshot has agents that may yet join, unless they are these very machines.
  const ids = new Set(active.map(({ nodeId }) => nodeId));
  const addresses = new Set(active.map(({ node }) => findNode(current, node)?.address));
  for (const { node, id, address } of restored.nodes.rows.valuesUnder("")) {
    yield 1;
    const isGone =
      (isOwnPast || (id !== "" && ids.has(id)) || addresses.has(address)) &&
      findNode(current, node) === undefined &&
      findCheck(restored, node, SERF_CHECK_ID) !== undefined;
    if (!isGone) continue;
    for (const decision of listNodeMaintenance(restored, node))
      if (decision.isFromBackup === true) removeMaintenance(tx, decision);
    yield* deleteNode(tx, node);
  }
}

function listDecisions(tables: StateTables, index: number): readonly MaintenanceDecision[] {
  return [...tables.maintenance.rows.valuesUnder(""), ...listUnrecordedMaintenance(tables, index)];
}

/** Reports whether the cluster knows nothing about a node, except from an earlier restore. */
function isKnownFromBackupAtMost(current: StateTables, decision: MaintenanceDecision): boolean {
  if (findMaintenance(current, decision)?.isFromBackup === true) return true;
  const { node } = decision;
  return findNode(current, node) === undefined && listNodeMaintenance(current, node).length === 0;
}

function showOrRecordAbsence(tx: WriteTx, decision: MaintenanceDecision): void {
  const { absentSince = tx.stamp.timeMs, ...present } = decision;
  putMaintenance(
    tx,
    hasMaintenanceTarget(tx.tables, decision) ? present : { ...present, absentSince },
  );
  showMaintenance(tx, decision);
}
