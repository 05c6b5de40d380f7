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
  yield* deleteEarlierIdentities(tx, current);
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
 * Deletes the entries that a machine in maintenance had under an earlier name. Its instances would
 * get traffic there until the leader finds that no member has that name.
 */
function* deleteEarlierIdentities(tx: WriteTx, current: StateTables): Steps {
  const active = current.maintenance.rows.valuesUnder("").filter(({ isActive }) => isActive);
  const ids = new Set(active.map(({ nodeId }) => nodeId));
  const addresses = new Set(active.map(({ node }) => findNode(current, node)?.address));
  for (const { node, id, address } of active.length > 0
    ? tx.tables.nodes.rows.valuesUnder("")
    : []) {
    const isSameMachine = (id !== "" && ids.has(id)) || addresses.has(address);
    const isEarlierName =
      isSameMachine &&
      findNode(current, node) === undefined &&
      listNodeMaintenance(current, node).length === 0 &&
      findCheck(tx.tables, node, SERF_CHECK_ID) !== undefined;
    yield 1;
    if (!isEarlierName) continue;
    for (const decision of listNodeMaintenance(tx.tables, node)) removeMaintenance(tx, decision);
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
