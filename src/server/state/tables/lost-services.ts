import { integerSchema, record, stringSchema } from "../../../lib/util/schema.ts";
import { type LostService, removalCauseSchema } from "../../../model/index.ts";
import { MAX_LOST_SERVICES } from "../limits.ts";
import { normalizeNameCase } from "./keys.ts";
import { encodeSortable } from "./kv-timers.ts";
import type { Table, TableDefinition } from "./table.ts";

type LostServiceTable = Table<LostService, "age">;

export const LOST_SERVICES_TABLE: TableDefinition<LostService, "age"> = {
  record: 30,
  stored: record<LostService>({
    service: stringSchema,
    node: stringSchema,
    cause: removalCauseSchema,
    at: integerSchema,
  }),
  key: ({ service }) => normalizeNameCase(service),
  by: { age: ({ service, at }) => [encodeSortable(at, normalizeNameCase(service))] },
};

/** Records a loss. If the table is full, forgets the oldest one. */
export function recordServiceLoss(table: LostServiceTable, loss: LostService): void {
  if (table.rows.size >= MAX_LOST_SERVICES) {
    const [oldest] = table.by.age.entries();
    if (oldest !== undefined) clearServiceLoss(table, oldest[1].service);
  }
  table.put(loss);
}

/** Forgets the loss of a service, and returns whether one was recorded. */
export function clearServiceLoss(table: LostServiceTable, service: string): boolean {
  const { size } = table.rows;
  if (size > 0) table.remove(normalizeNameCase(service));
  return table.rows.size < size;
}
