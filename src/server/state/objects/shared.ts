import { list, object, optional, plain, wrong } from "../../../lib/util/shape.ts";
import { shareEqual } from "../../../lib/util/share-equal.ts";

/** What tasks of a service have in common, and is large. None of it is ever a number. */
const SHARED = ["spec", "serviceLabels", "ports"] as const;

/**
 * A batch as the log has it: what tasks in it have in common stands there once, and in each task the place of it. So it is read faster, and takes less memory
 * afterwards.
 */
export function withShared<Batch extends { readonly changes: readonly object[] }>(batch: Batch): object {
  const places = new Map<unknown, number>();
  const placeOf = (value: unknown): number => {
    const place = places.get(value) ?? places.size;
    places.set(value, place);
    return place;
  };
  const changes = batch.changes.map((change) => (isTask(change) ? { ...change, put: mapShared({ ...change.put }, placeOf) } : change));
  return places.size === 0 ? batch : { ...batch, changes, shared: [...places.keys()] };
}

/** The batch as it was, made in place from what was decoded. Tasks hold the same object where they have it in common. */
export function withoutShared(batch: unknown, path: string): unknown {
  const { shared, ...rest } = object(batch, path);
  const values = optional(list(plain))(shared, `${path}.shared`);
  if (values === undefined) return batch;
  const valueAt = (place: unknown): unknown => (typeof place === "number" ? (values[place] ?? wrong("a place in the list", `${path}.shared`)) : place);
  let previous: unknown;
  for (const change of list((item) => item)(rest["changes"], `${path}.changes`)) {
    if (isTask(change)) previous = shareEqual(mapShared(change.put, valueAt), previous);
  }
  return rest;
}

function isTask(change: unknown): change is { readonly put: Record<string, unknown> } {
  return typeof change === "object" && change !== null && "table" in change && change.table === "tasks" && "put" in change && typeof change.put === "object";
}

function mapShared(task: Record<string, unknown>, map: (value: unknown) => unknown): Record<string, unknown> {
  for (const member of SHARED) task[member] = map(task[member]);
  return task;
}
