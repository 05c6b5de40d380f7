// The stored decisions about maintenance. `maintenance.ts` derives the catalog's checks from them.
import {
  type Check,
  isMaintenanceMode,
  type MaintenanceDecision,
  SERF_CHECK_ID,
} from "../../../model/index.ts";
import { MAX_ENDED_MAINTENANCES } from "../limits.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import { WATCH_TOPICS } from "../topics.ts";
import type { WriteTx } from "../tx.ts";
import { buildCompoundKey, buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import {
  getMaintenanceKey,
  type MaintenanceTarget,
  maintenanceSchema,
} from "./maintenance-table.ts";
import type { StateTables } from "./tables.ts";

export function storesMaintenance({ recordedVersion }: WriteTx): boolean {
  return recordedVersion >= REPLAY_RULES.storedMaintenance;
}

export function findMaintenance(
  { maintenance }: StateTables,
  target: MaintenanceTarget,
): MaintenanceDecision | undefined {
  return maintenance.rows.size === 0 ? undefined : maintenance.rows.get(getMaintenanceKey(target));
}

export function listNodeMaintenance(
  { maintenance }: StateTables,
  node: string,
): readonly MaintenanceDecision[] {
  return maintenance.rows.valuesUnder(buildCompoundKeyPrefix(normalizeNameCase(node)));
}

/** Lists the decisions about the machine with this node ID, under whichever name. */
export function listMachineMaintenance(
  { maintenance }: StateTables,
  nodeId: string,
): readonly MaintenanceDecision[] {
  return maintenance.by.nodeId.valuesUnder(buildCompoundKeyPrefix(normalizeNameCase(nodeId)));
}

/** Stores a decision. If there are too many ended ones, forgets the oldest. */
export function putMaintenance(tx: WriteTx, decision: MaintenanceDecision): void {
  const { maintenance } = tx.tables;
  // Replicas compare encoded rows, so the fields must be in the order of a row from a snapshot.
  const previous = maintenance.put(maintenanceSchema(decision, "maintenance"));
  if ((previous?.absentSince ?? decision.absentSince) !== undefined) recordAbsenceChange(tx);
  if (maintenance.by.ended.size <= MAX_ENDED_MAINTENANCES) return;
  const [oldest] = maintenance.by.ended.entries();
  if (oldest !== undefined) removeMaintenance(tx, oldest[1]);
}

export function removeMaintenance(tx: WriteTx, target: MaintenanceTarget): void {
  const removed = tx.tables.maintenance.remove(getMaintenanceKey(target));
  if (removed?.absentSince !== undefined) recordAbsenceChange(tx);
}

/** The list of critical checks can include the decisions that have no check. */
function recordAbsenceChange(tx: WriteTx): void {
  tx.bump("checks");
  tx.tables.indexes.rows.set("checks.critical", tx.index);
  tx.changedTopic(WATCH_TOPICS.checks);
  tx.changedTopic(WATCH_TOPICS.checksInState("critical"));
}

/**
 * Reports whether a decision was made elsewhere while an agent's request was on its way. A decision
 * whose time is still to come shows that the leaders' clocks differ, and blocks no request.
 */
export function isDecidedAfter(
  { stamp }: WriteTx,
  { requestedAt: decidedAt, isByAgent }: MaintenanceDecision,
  requestedAt: number,
): boolean {
  return isByAgent !== true && decidedAt > requestedAt && decidedAt <= stamp.timeMs;
}

/** Returns the decision that a maintenance check stands for. */
export function describeMaintenanceCheck(
  { nodes, checks }: StateTables,
  check: Pick<Check, "node" | "serviceId" | "serviceName" | "notes">,
  { requestedAt, index }: Pick<MaintenanceDecision, "requestedAt" | "index">,
): MaintenanceDecision {
  const { node, serviceId, serviceName, notes: reason } = check;
  const name = normalizeNameCase(node);
  const nodeId = nodes.rows.get(name)?.id ?? "";
  const hasAgent =
    checks.rows.get(buildCompoundKey(name, normalizeNameCase(SERF_CHECK_ID))) !== undefined;
  return {
    node,
    nodeId,
    serviceId,
    serviceName,
    isActive: true,
    reason,
    requestedAt,
    index,
    hasAgent,
  };
}

export function toEndedMaintenance(
  { index }: WriteTx,
  { node, nodeId, serviceId, serviceName, hasAgent }: MaintenanceDecision,
  requestedAt: number,
): MaintenanceDecision {
  return {
    node,
    nodeId,
    serviceId,
    serviceName,
    isActive: false,
    reason: "",
    requestedAt,
    index,
    hasAgent,
  };
}

/**
 * Records the end of a maintenance, if there is one. The caller deletes its check. An agent gives
 * the time of its request. Returns false if the maintenance was started or renewed after that.
 */
export function endMaintenance(
  tx: WriteTx,
  target: MaintenanceTarget,
  requestedAt?: number,
): boolean {
  const decision = findMaintenance(tx.tables, target);
  if (decision?.isActive !== true) return true;
  const isByAgent = requestedAt !== undefined;
  if (isByAgent && isDecidedAfter(tx, decision, requestedAt)) return false;
  const ended = toEndedMaintenance(tx, decision, requestedAt ?? tx.stamp.timeMs);
  putMaintenance(tx, { ...ended, isByAgent });
  return true;
}

/** Keeps a decision for every maintenance check, whichever command has written it. */
export function onCheckWritten(tx: WriteTx, check: Check): void {
  if (!isMaintenanceMode(check) || !storesMaintenance(tx)) return;
  const previous = findMaintenance(tx.tables, check);
  const request = { requestedAt: tx.stamp.timeMs, index: tx.index };
  const current = describeMaintenanceCheck(tx.tables, check, request);
  if (previous?.isActive !== true) return putMaintenance(tx, current);
  const { absentSince: _absentSince, ...present } = previous;
  putMaintenance(tx, { ...present, serviceName: current.serviceName, reason: current.reason });
}

/**
 * Records that a check has gone with its node or instance. Returns true if its maintenance lasts.
 * That of an external node does not, because only an operator removes such a node's entries.
 */
export function onCheckDeleted(tx: WriteTx, check: Check): boolean {
  const decision = isMaintenanceMode(check) ? findMaintenance(tx.tables, check) : undefined;
  if (decision?.isActive !== true) return false;
  if (decision.hasAgent) putMaintenance(tx, { ...decision, absentSince: tx.stamp.timeMs });
  else endMaintenance(tx, decision);
  return decision.hasAgent;
}

/** Lists a decision for each maintenance check that has none, as in the data of earlier formats. */
export function listUnrecordedMaintenance(
  tables: StateTables,
  index: number,
): readonly MaintenanceDecision[] {
  return tables.checks.by.trouble
    .valuesUnder(buildCompoundKeyPrefix("critical"))
    .filter((check) => isMaintenanceMode(check) && findMaintenance(tables, check) === undefined)
    .map((check) => describeMaintenanceCheck(tables, check, { requestedAt: 0, index }));
}
