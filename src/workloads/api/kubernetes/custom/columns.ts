import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { getNestedField, getOwnEntry } from "../../../../lib/util/objects.ts";
import type { DefinitionVersion, PrinterColumn } from "../../../../model/kubernetes/index.ts";
import { toArrayOrEmpty, toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";
import { AGE_COLUMN, formatAge, NAME_COLUMN, type TableColumn } from "../tables/columns.ts";

/** Maps a value to the values that one step of a JSONPath selects. */
type PathStep = (value: unknown) => readonly unknown[];

/** Matches `.name`, `['name']`, `[0]`, `[*]`, `[0:]` or a filter such as `[?(@.type=="Ready")]`. */
const PATH_STEP = /\.((?:\\.|[^.[\\])*)|\[['"]([^'"]*)['"]\]|\[([-\d*:]+)\]|\[\?\(([^)]*)\)\]/gy;
const FILTER = /^@\.([\w.-]+)(?: ?([=!]=) ?['"]?([^'"]*)['"]?)?$/;

/** Returns the columns that `kubectl get` shows for a custom resource. */
export const getCustomColumns = memoizeByObject((version: DefinitionVersion) => [
  NAME_COLUMN,
  ...(version.additionalPrinterColumns?.map(toColumn) ?? [AGE_COLUMN]),
]);

function toColumn({ jsonPath, priority = 0, ...header }: PrinterColumn): TableColumn<unknown> {
  const steps = [...jsonPath.matchAll(PATH_STEP)].map(parseStep);
  return {
    name: header.name,
    isWide: priority > 0,
    header,
    cell(object, now) {
      const [value] = steps.reduce<unknown[]>((values, step) => values.flatMap(step), [object]);
      return value === undefined || value === null ? null : formatCell(value, header.type, now);
    },
  };
}

function parseStep([, name, quoted, index, filter = ""]: RegExpMatchArray): PathStep {
  const key = quoted ?? name?.replace(/\\(.)/g, "$1");
  if (key === "") return (value) => [value];
  if (key === "*") return (value) => Object.values(toObjectOrEmpty(value));
  if (key !== undefined) return (value) => [getOwnEntry(toObjectOrEmpty(value), key)].filter(isSet);
  if (index === "*") return toArrayOrEmpty;
  if (index !== undefined) {
    const [start = "", end] = index.split(":");
    if (end === undefined)
      return (value) => [toArrayOrEmpty(value).at(Number(start))].filter(isSet);
    return (value) => toArrayOrEmpty(value).slice(Number(start), end ? Number(end) : undefined);
  }
  const [, path = "", operator, expected] = FILTER.exec(filter.trim()) ?? [];
  const matches = (item: unknown): boolean => {
    const actual = getNestedField(item, path);
    if (actual === undefined || typeof actual === "object") return false;
    return operator === undefined || (String(actual) === expected) === (operator === "==");
  };
  return (value) => toArrayOrEmpty(value).filter(matches);
}

function isSet(value: unknown): boolean {
  return value !== undefined;
}

/** Returns `null`, which is an empty cell, for a value that does not have the column's type. */
function formatCell(value: unknown, type: string, now: number): string | number | boolean | null {
  if (type === "string") return typeof value === "string" ? value : JSON.stringify(value);
  if (type === "date") return typeof value === "string" ? formatAge(value, now) : null;
  if (type === "boolean") return typeof value === "boolean" ? value : null;
  if (typeof value !== "number") return null;
  return type === "integer" ? Math.trunc(value) : value;
}
