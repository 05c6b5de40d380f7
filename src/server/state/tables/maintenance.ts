// Decides which request about a maintenance is the latest, and shows the decision in the catalog.
// A node or an instance gets its check in the command that creates it, so it never appears without.
import { booleanSchema, record, stringSchema } from "../../../lib/util/schema.ts";
import {
  buildMaintenanceCheck,
  type CatalogNode,
  getMaintenanceCheckId,
  MAINTENANCE_REQUEST_OUTPUT,
  type MaintenanceDecision,
  type ServiceInstance,
} from "../../../model/index.ts";
import { defineCommand } from "../command.ts";
import type { CommandOutcome } from "../outcome.ts";
import { getRestoreIndex } from "../restore/discarded-indexes.ts";
import type { WriteTx } from "../tx.ts";
import {
  type CatalogCheckInput,
  deleteCheck,
  emitMaintenanceEvent,
  ensureCheck,
  findCheck,
} from "./checks.ts";
import { buildCompoundKey, normalizeNameCase } from "./keys.ts";
import {
  describeMaintenanceCheck,
  endMaintenance,
  findMaintenance,
  isDecidedAfter,
  listMachineMaintenance,
  listNodeMaintenance,
  putMaintenance,
  removeMaintenance,
  toEndedMaintenance,
} from "./maintenance-rows.ts";
import type { MaintenanceTarget } from "./maintenance-table.ts";
import type { StateTables } from "./tables.ts";

type MaintainBody = Pick<
  MaintenanceDecision,
  "node" | "nodeId" | "serviceId" | "serviceName" | "isActive" | "reason" | "hasAgent"
>;

export const MAINTENANCE_COMMANDS = {
  /**
   * Starts or ends a maintenance as of the entry's time, even if the catalog lacks its node. Returns
   * false if it was in that state already. The request then still overrides all earlier ones.
   */
  "catalog.maintain": defineCommand({
    number: 52,
    since: 12,
    body: record<MaintainBody>({
      node: stringSchema,
      nodeId: stringSchema,
      serviceId: stringSchema,
      serviceName: stringSchema,
      isActive: booleanSchema,
      reason: stringSchema,
      hasAgent: booleanSchema,
    }),
    apply: (tx, body): CommandOutcome<boolean> => ({ kind: "done", value: maintain(tx, body) }),
  }),
};

function maintain(tx: WriteTx, body: MaintainBody): boolean {
  const { timeMs } = tx.stamp;
  const previous = findMaintenance(tx.tables, body);
  const wasActive = previous?.isActive === true;
  const requested = { ...body, requestedAt: timeMs, index: tx.index };
  const isAbsent = !hasMaintenanceTarget(tx.tables, body);
  if (body.isActive) {
    const absence = isAbsent && { absentSince: previous?.absentSince ?? timeMs };
    putMaintenance(tx, { ...requested, ...(wasActive && { reason: previous.reason }), ...absence });
  } else putMaintenance(tx, toEndedMaintenance(tx, requested, timeMs));
  showMaintenance(tx, body);
  const hasChanged = body.isActive !== wasActive;
  if (isAbsent && hasChanged)
    emitMaintenanceEvent(tx, toMaintenanceCheck(requested), body.isActive);
  return hasChanged;
}

export function hasMaintenanceTarget(
  tables: StateTables,
  { node, serviceId }: MaintenanceTarget,
): boolean {
  const name = normalizeNameCase(node);
  if (serviceId === "") return tables.nodes.rows.get(name) !== undefined;
  const key = buildCompoundKey(name, normalizeNameCase(serviceId));
  return tables.services.rows.get(key) !== undefined;
}

export function toMaintenanceCheck(decision: MaintenanceDecision): CatalogCheckInput {
  const { node, serviceId: id, serviceName: service, reason } = decision;
  return buildMaintenanceCheck(node, reason, id === "" ? undefined : { id, service });
}

/** Adds or deletes the check of a node or an instance, so that it agrees with the decision. */
export function showMaintenance(tx: WriteTx, target: MaintenanceTarget): void {
  const decision = findMaintenance(tx.tables, target);
  const checkId = getMaintenanceCheckId(target.serviceId);
  if (decision?.isActive !== true) return deleteCheck(tx, target.node, checkId);
  if (!hasMaintenanceTarget(tx.tables, target)) return;
  if (findCheck(tx.tables, target.node, checkId)?.status === "critical") return;
  const output = decision.hasAgent ? MAINTENANCE_REQUEST_OUTPUT : "";
  ensureCheck(tx, { ...toMaintenanceCheck(decision), output });
}

/** Applies the decisions about a node's name, and about its ID under an earlier name, to it. */
export function resumeNodeMaintenance(tx: WriteTx, { node, id: nodeId }: CatalogNode): void {
  const { tables } = tx;
  if (tables.maintenance.rows.size === 0) return;
  for (const decision of nodeId === "" ? [] : listMachineMaintenance(tables, nodeId)) {
    if (decision.node === node) continue;
    removeMaintenance(tx, decision);
    const rival = findMaintenance(tables, { node, serviceId: decision.serviceId });
    if (rival === undefined || rival.index < decision.index)
      putMaintenance(tx, { ...decision, node });
  }
  for (const decision of listNodeMaintenance(tables, node)) {
    const isRebuilt = nodeId !== "" && decision.nodeId !== nodeId;
    if (isRebuilt) putMaintenance(tx, { ...decision, nodeId });
    if (decision.isActive) showMaintenance(tx, decision);
  }
}

/** Applies the decision about an instance's ID to it, unless another service now has that ID. */
export function resumeInstanceMaintenance(tx: WriteTx, instance: ServiceInstance): void {
  const decision = findMaintenance(tx.tables, { node: instance.node, serviceId: instance.id });
  if (decision?.isActive !== true) return;
  if (decision.serviceName === "" || decision.serviceName === instance.service)
    showMaintenance(tx, decision);
  else endMaintenance(tx, decision);
}

/** A maintenance check as an agent writes it. See `DeregistrationCutoffs` for the two times. */
export interface AgentMaintenance {
  readonly check: CatalogCheckInput;
  readonly nodeId: string;
  readonly cutoff: number;
  readonly registeredAt: number;
}

/** Returns the decision about an agent's check, which may still have the node's earlier name. */
export function findAgentMaintenance(
  tables: StateTables,
  { check, nodeId }: AgentMaintenance,
): MaintenanceDecision | undefined {
  const isOfInstance = ({ serviceId }: MaintenanceTarget): boolean => serviceId === check.serviceId;
  const candidates = nodeId === "" ? [] : listMachineMaintenance(tables, nodeId);
  return findMaintenance(tables, check) ?? candidates.find(isOfInstance);
}

/**
 * Decides on the check that an agent writes, and returns false if its maintenance has ended. With
 * the cutoff 0, the check is only the agent's copy of a decision, and overrides no end. A decision
 * from a backup is the exception, because the copy may be newer than the backup.
 */
export function acceptAgentMaintenance(tx: WriteTx, written: AgentMaintenance): boolean {
  const { check, nodeId, cutoff, registeredAt } = written;
  const previous = findAgentMaintenance(tx.tables, written);
  const isCopy = cutoff === 0;
  const startedAt = Math.min(isCopy ? registeredAt : cutoff, tx.stamp.timeMs);
  const isOverridden =
    previous !== undefined &&
    ((isCopy && previous.index >= getRestoreIndex(tx.tables)) ||
      isDecidedAfter(tx, previous, startedAt));
  if (isOverridden && !previous.isActive) return false;
  const { requestedAt, isByAgent = false } = isOverridden
    ? previous
    : { requestedAt: startedAt, isByAgent: true };
  const decision = describeMaintenanceCheck(tx.tables, check, { requestedAt, index: tx.index });
  putMaintenance(tx, { ...decision, nodeId, isByAgent, hasAgent: true });
  return true;
}
