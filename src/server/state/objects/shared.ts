import { dedupeEqualValues } from "../../../lib/util/dedupe-values.ts";
import {
  expectObject,
  list,
  optional,
  throwSchemaError,
  unknownSchema,
} from "../../../lib/util/schema.ts";

/**
 * Large fields that are usually identical in all tasks of a service. These fields never hold
 * numbers, so a packed batch can use a number to refer to a shared value.
 */
const SHARED_FIELDS = ["spec", "serviceLabels", "ports"] as const;

/**
 * Deduplicates a batch for the log. Values shared by tasks are stored once and referenced by index,
 * which speeds up decoding and saves memory.
 */
export function packSharedFields<Batch extends { readonly changes: readonly object[] }>(
  batch: Batch,
): object {
  const indexes = new Map<unknown, number>();
  const intern = (value: unknown): number => {
    const index = indexes.get(value) ?? indexes.size;
    indexes.set(value, index);
    return index;
  };
  const changes = batch.changes.map((change) =>
    isTask(change) ? { ...change, put: mapShared({ ...change.put }, intern) } : change,
  );
  return indexes.size === 0 ? batch : { ...batch, changes, shared: [...indexes.keys()] };
}

/**
 * Reverses `packSharedFields` in place on a decoded batch. Tasks that share a value reference the
 * same object.
 */
export function unpackSharedFields(batch: unknown, path: string): unknown {
  const { shared, ...rest } = expectObject(batch, path);
  const values = optional(list(unknownSchema))(shared, `${path}.shared`);
  if (values === undefined) return batch;
  const valueAt = (index: unknown): unknown =>
    typeof index === "number"
      ? (values[index] ?? throwSchemaError("a valid list index", `${path}.shared`))
      : index;
  let previous: unknown;
  for (const change of list((item) => item)(rest["changes"], `${path}.changes`)) {
    if (isTask(change)) previous = dedupeEqualValues(mapShared(change.put, valueAt), previous);
  }
  return rest;
}

function isTask(change: unknown): change is { readonly put: Record<string, unknown> } {
  return (
    typeof change === "object" &&
    change !== null &&
    "table" in change &&
    change.table === "tasks" &&
    "put" in change &&
    typeof change.put === "object"
  );
}

function mapShared(
  task: Record<string, unknown>,
  map: (value: unknown) => unknown,
): Record<string, unknown> {
  for (const member of SHARED_FIELDS) task[member] = map(task[member]);
  return task;
}
