import { formatGoTypeError } from "../../../../lib/util/encoding/go-json.ts";
import { JsonSyntaxError, parseSingleJsonValue } from "../../../../lib/util/encoding/json-parse.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../../../lib/util/json.ts";
import type { Labels } from "../../../../model/workload/index.ts";
import { createBadRequestError } from "../../../orchestrator/index.ts";
import { SwarmApiError } from "./errors.ts";
import type { RoutedRequest } from "./request-context.ts";

/**
 * The parsed `?filters=` parameter: accepted values by filter name. A missing filter matches
 * everything.
 */
export type DockerListFilters = ReadonlyMap<string, readonly string[]>;

/**
 * Parses `?filters=`, either `{"name":["a"]}` or the older `{"name":{"a":true}}`. Malformed input
 * fails with `status` (Docker returns 500 on most routes). Filters that are not in `known` are
 * rejected.
 */
export function parseFilters(
  { query }: Pick<RoutedRequest, "query">,
  known: readonly string[],
  status = 500,
): DockerListFilters {
  const filters = decodeFilters(query.get("filters") ?? "", status);
  for (const name of filters.keys())
    if (!known.includes(name)) throw createBadRequestError(`Invalid filter '${name}'`);
  return filters;
}

function decodeFilters(text: string, status: number): DockerListFilters {
  if (text === "") return new Map();
  const typeError = (what: JsonValue, type: string): SwarmApiError =>
    new SwarmApiError(status, formatGoTypeError(what, { type, struct: "", path: "" }));
  const value = parseFilterJson(text, status);
  if (value === null) return new Map();
  if (!isJsonObject(value)) throw typeError(value, "map[string]map[string]bool");
  const filters = new Map<string, readonly string[]>();
  for (const [name, wanted = null] of Object.entries(value)) {
    if (wanted === null) filters.set(name, []);
    else if (isJsonArray(wanted) && wanted.every((one) => typeof one === "string"))
      filters.set(name, wanted);
    else if (!isJsonObject(wanted)) throw typeError(wanted, "map[string]bool");
    else {
      for (const one of Object.values(wanted))
        if (typeof one !== "boolean" && one !== null) throw typeError(one ?? null, "bool");
      filters.set(name, Object.keys(wanted));
    }
  }
  return filters;
}

function parseFilterJson(text: string, status: number): JsonValue {
  try {
    return parseSingleJsonValue(text);
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new SwarmApiError(status, error.message);
    throw error;
  }
}

const wanted = (filters: DockerListFilters, name: string): readonly string[] =>
  filters.get(name) ?? [];

/**
 * Returns whether the value equals one of the filter's values. An empty filter matches everything.
 */
export function matchesFilter(filters: DockerListFilters, name: string, value: string): boolean {
  const all = wanted(filters, name);
  return all.length === 0 || all.includes(value);
}

export function matchesPrefixFilter(
  filters: DockerListFilters,
  name: string,
  value: string,
): boolean {
  const all = wanted(filters, name);
  return all.length === 0 || all.some((one) => value.startsWith(one));
}

/** Returns whether the labels match every `key` or `key=value` in the filter. */
export function matchesLabelFilter(
  filters: DockerListFilters,
  name: string,
  labels: Labels,
): boolean {
  return wanted(filters, name).every((one) => {
    const [key = "", ...value] = one.split("=");
    return (
      Object.hasOwn(labels, key) &&
      (value.length === 0 || value.join("=") === "" || labels[key] === value.join("="))
    );
  });
}
