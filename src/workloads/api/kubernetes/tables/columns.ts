import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  formatSelector,
  type LabelSelector,
  type PodTemplateSpec,
  parseTime,
} from "../../../../model/kubernetes/index.ts";

export interface TableColumn<T> {
  readonly name: string;
  /** Shown only with `-o wide`. */
  readonly isWide?: boolean;
  /** The type, format and description that a definition gives the column. */
  readonly header?: object;
  /** `now` is Unix time in milliseconds. */
  readonly cell: (object: T, now: number) => string | number | boolean | null;
}

export const EMPTY_CELL_TEXT = "<none>";

export function defineColumn<T>(name: string, cell: TableColumn<T>["cell"]): TableColumn<T> {
  return { name, cell };
}

export function defineWideColumn<T>(name: string, cell: TableColumn<T>["cell"]): TableColumn<T> {
  return { name, cell, isWide: true };
}

/** Returns a cell that shows the scalar at a dotted path. */
export function createFieldCell(
  path: string,
  fallback: string | number | boolean = "",
): TableColumn<unknown>["cell"] {
  return (object) => {
    const value = getNestedField(object, path) ?? fallback;
    return typeof value === "number" || typeof value === "boolean"
      ? value
      : String(value || fallback);
  };
}

export const NAME_COLUMN = defineColumn("Name", createFieldCell("metadata.name"));
export const AGE_COLUMN = defineColumn<unknown>("Age", (object, now) =>
  formatAge(getNestedField(object, "metadata.creationTimestamp"), now),
);

/** Returns the wide columns that describe a workload's pods. */
export function buildPodTemplateColumns<T>(
  getSpec: (object: T) => {
    readonly template: PodTemplateSpec;
    readonly selector?: LabelSelector | undefined;
  },
): readonly TableColumn<T>[] {
  const list = (object: T, key: "name" | "image"): string =>
    getSpec(object)
      .template.spec.containers.map((container) => container[key])
      .join(",");
  return [
    defineWideColumn("Containers", (object) => list(object, "name")),
    defineWideColumn("Images", (object) => list(object, "image")),
    defineWideColumn("Selector", (object) => describeSelector(getSpec(object).selector)),
  ];
}

export function describeSelector(selector: LabelSelector | undefined): string {
  return formatSelector(selector ?? {}) || EMPTY_CELL_TEXT;
}

/** Joins the first few items of a list, and appends the number of omitted items. */
export function formatTruncatedList(
  items: readonly (string | number)[],
  fallback: string,
  separator = ",",
): string {
  const shown = items.slice(0, 3).join(separator) || fallback;
  return items.length > 3 ? `${shown} + ${items.length - 3} more...` : shown;
}

export function formatAge(time: unknown, now: number): string {
  return typeof time === "string" ? formatDuration(now - parseTime(time)) : "<unknown>";
}

const UNIT_SECONDS = { s: 1, m: 60, h: 3600, d: 86_400, y: 365 * 86_400 };
type Unit = keyof typeof UNIT_SECONDS;
/**
 * The units that kubectl uses to format durations. Each entry applies to durations below its limit,
 * which is in seconds.
 */
const DURATION_FORMATS: readonly (readonly [limit: number, major: Unit, minor?: Unit])[] = [
  [2 * UNIT_SECONDS.m, "s"],
  [10 * UNIT_SECONDS.m, "m", "s"],
  [3 * UNIT_SECONDS.h, "m"],
  [8 * UNIT_SECONDS.h, "h", "m"],
  [2 * UNIT_SECONDS.d, "h"],
  [8 * UNIT_SECONDS.d, "d", "h"],
  [2 * UNIT_SECONDS.y, "d"],
  [8 * UNIT_SECONDS.y, "y", "d"],
];

export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const [, major = "y", minor] = DURATION_FORMATS.find(([limit]) => seconds < limit) ?? [];
  const rest = minor && Math.floor((seconds % UNIT_SECONDS[major]) / UNIT_SECONDS[minor]);
  return `${Math.floor(seconds / UNIT_SECONDS[major])}${major}${rest ? `${rest}${minor}` : ""}`;
}
