import {
  booleanSchema,
  integerSchema,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import type { MaintenanceDecision } from "../../../model/index.ts";
import { buildCompoundKey, normalizeNameCase } from "./keys.ts";
import { encodeSortable } from "./kv-timers.ts";
import type { TableDefinition } from "./table.ts";

export type MaintenanceTarget = Pick<MaintenanceDecision, "node" | "serviceId">;

export function getMaintenanceKey({ node, serviceId }: MaintenanceTarget): string {
  return buildCompoundKey(normalizeNameCase(node), normalizeNameCase(serviceId));
}

export const maintenanceSchema = record<MaintenanceDecision>({
  node: stringSchema,
  nodeId: stringSchema,
  serviceId: stringSchema,
  serviceName: stringSchema,
  isActive: booleanSchema,
  reason: stringSchema,
  requestedAt: integerSchema,
  index: integerSchema,
  isByAgent: optional(booleanSchema),
  hasAgent: booleanSchema,
  absentSince: optional(integerSchema),
  isFromBackup: optional(booleanSchema),
});

export const MAINTENANCE_TABLE: TableDefinition<
  MaintenanceDecision,
  "nodeId" | "absent" | "ended"
> = {
  record: 31,
  stored: maintenanceSchema,
  key: getMaintenanceKey,
  by: {
    nodeId: (row) =>
      row.nodeId === ""
        ? []
        : [buildCompoundKey(normalizeNameCase(row.nodeId), getMaintenanceKey(row))],
    absent: (row) => (row.absentSince === undefined ? [] : [getMaintenanceKey(row)]),
    ended: (row) => (row.isActive ? [] : [encodeSortable(row.index, getMaintenanceKey(row))]),
  },
};
