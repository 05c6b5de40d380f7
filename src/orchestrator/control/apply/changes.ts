import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type FieldChange,
  omitCredentials,
  type ServiceSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { MAX_DIFF_VALUE_LENGTH } from "../limits.ts";

/**
 * Matches secret and config ID fields. They are omitted from diffs, because the corresponding name
 * field already shows the change.
 */
const DERIVED_FIELDS = /\.(Secrets\.\d+\.SecretID|Configs\.\d+\.ConfigID)$/;

/** Lists the fields in which two specs differ, without registry credentials. */
export function listSpecChanges(
  view: WorkloadStateView,
  before: ServiceSpec,
  after: ServiceSpec,
): readonly FieldChange[] {
  const changes = compare("", toReadableSpec(view, before), toReadableSpec(view, after));
  return changes.filter(({ path }) => !DERIVED_FIELDS.test(path));
}

function toReadableSpec(view: WorkloadStateView, spec: ServiceSpec): ServiceSpec {
  const task = omitCredentials(spec.TaskTemplate);
  const Networks = (task.Networks ?? []).map(({ Target = "", ...attachment }) => ({
    ...attachment,
    Target: view.networks.get(Target)?.spec.Name ?? Target,
  }));
  Networks.sort((a, b) => (a.Target < b.Target ? -1 : 1));
  return { ...spec, TaskTemplate: { ...task, Networks } };
}

function compare(path: string, before: unknown, after: unknown): FieldChange[] {
  if (deepEqual(before, after)) return [];
  if (isStringList(before) && isStringList(after)) {
    // Show only the items that differ, such as one of many environment variables.
    const [removed, added] = [subtract(before, after), subtract(after, before)];
    const isReordered = removed.length + added.length === 0;
    return [isReordered ? toChange(path, before, after) : toChange(path, removed, added)];
  }
  if (!isContainer(before) || !isContainer(after)) return [toChange(path, before, after)];
  const [left, right] = [
    new Map(Object.entries(before ?? {})),
    new Map(Object.entries(after ?? {})),
  ];
  const changes = [...new Set([...left.keys(), ...right.keys()])].flatMap((key) =>
    compare(path === "" ? key : `${path}.${key}`, left.get(key), right.get(key)),
  );
  // An empty object can be significant, as in `Mode.Global`.
  return changes.length === 0 ? [toChange(path, before, after)] : changes;
}

function isContainer(value: unknown): value is object | undefined {
  return value === undefined || (typeof value === "object" && !isStringList(value));
}

function isStringList(value: unknown): value is readonly string[] {
  return (
    Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === "string")
  );
}

function subtract(items: readonly string[], others: readonly string[]): readonly string[] {
  const excluded = new Set(others);
  return items.filter((item) => !excluded.has(item));
}

function toChange(path: string, before: unknown, after: unknown): FieldChange {
  return { path, before: formatValue(before), after: formatValue(after) };
}

function formatValue(value: unknown): string {
  if (value === undefined) return "";
  const text = Array.isArray(value)
    ? value.join(", ")
    : typeof value === "object"
      ? JSON.stringify(value)
      : String(value);
  return text.length > MAX_DIFF_VALUE_LENGTH ? `${text.slice(0, MAX_DIFF_VALUE_LENGTH)}…` : text;
}
