import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { JsonSyntaxError, parseWholeJson } from "../../lib/util/json-parse.ts";
import type { Labels } from "../../model/index.ts";
import type { Call } from "./call.ts";
import { badRequest, EngineFault } from "./fault.ts";

/** What `?filters=` asks for: texts for each name. A name that is missing asks for nothing. */
export type Filters = ReadonlyMap<string, readonly string[]>;

/**
 * Reads `?filters=`: `{"name":["a"]}`, or the older `{"name":{"a":true}}`. `status` answers what cannot be read: Docker gives 500 nearly everywhere.
 * Filters that are not `known` are refused.
 */
export function filtersOf({ query }: Pick<Call, "query">, known: readonly string[], status = 500): Filters {
  const filters = read(query.get("filters") ?? "", status);
  for (const name of filters.keys()) if (!known.includes(name)) throw badRequest(`Invalid filter '${name}'`);
  return filters;
}

function read(text: string, status: number): Filters {
  if (text === "") return new Map();
  const unfit = (what: JsonValue, type: string): EngineFault => new EngineFault(status, `json: cannot unmarshal ${kindOf(what)} into Go value of type ${type}`);
  const value = parsed(text, status);
  if (value === null) return new Map();
  if (!isJsonObject(value)) throw unfit(value, "map[string]map[string]bool");
  const filters = new Map<string, readonly string[]>();
  for (const [name, wanted = null] of Object.entries(value)) {
    if (wanted === null) filters.set(name, []);
    else if (isJsonArray(wanted) && wanted.every((one) => typeof one === "string")) filters.set(name, wanted);
    else if (!isJsonObject(wanted)) throw unfit(wanted, "map[string]bool");
    else {
      for (const one of Object.values(wanted)) if (typeof one !== "boolean" && one !== null) throw unfit(one ?? null, "bool");
      filters.set(name, Object.keys(wanted));
    }
  }
  return filters;
}

function parsed(text: string, status: number): JsonValue {
  try {
    return parseWholeJson(text);
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new EngineFault(status, error.message);
    throw error;
  }
}

function kindOf(value: JsonValue): string {
  return Array.isArray(value) ? "array" : typeof value === "boolean" ? "bool" : typeof value === "bigint" ? "number" : typeof value;
}

const wanted = (filters: Filters, name: string): readonly string[] => filters.get(name) ?? [];

/** Whether a text is one of those asked for; nothing asked for fits all. */
export function isOneOf(filters: Filters, name: string, value: string): boolean {
  const all = wanted(filters, name);
  return all.length === 0 || all.includes(value);
}

export function beginsWithOneOf(filters: Filters, name: string, value: string): boolean {
  const all = wanted(filters, name);
  return all.length === 0 || all.some((one) => value.startsWith(one));
}

/** Whether there are all the labels asked for, by `key` or `key=value`. */
export function hasLabels(filters: Filters, name: string, labels: Labels): boolean {
  return wanted(filters, name).every((one) => {
    const [key = "", ...value] = one.split("=");
    return Object.hasOwn(labels, key) && (value.length === 0 || value.join("=") === "" || labels[key] === value.join("="));
  });
}
