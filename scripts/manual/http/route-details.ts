// Describes the parameters and statuses of a route, without those that `http-api.md` covers.
import type { Route, RouteParameter, RouteParameterKind } from "../../../src/api/consul/route.ts";
import {
  type Definition,
  type DefinitionIndex,
  formatDefinitions,
  linkShared,
  subtract,
} from "../definitions.ts";
import { formatLabeledList, toAnchor } from "../markdown.ts";
import { formatRouteName, hasParameters, PARAMETER_GROUPS } from "./reference.ts";

const PARAMETER_TYPES: Readonly<Record<RouteParameterKind, string>> = {
  text: "string",
  integer: "integer",
  boolean: "boolean",
  presence: "flag",
  duration: "duration",
};

/** Meanings that add nothing to the statuses that any route, or any route of the mesh, can return. */
const COMMON_MEANINGS: ReadonlySet<string> = new Set([
  "400 A parameter is invalid",
  "400 The request body is invalid",
  "403 Permission denied, or the token does not exist",
  "500 The filter is invalid",
  "200 The response that Consul returns with Connect disabled",
  "404 Not found",
  "500 The service mesh is not supported",
]);

export function defineParameter(parameter: RouteParameter): Definition {
  const { name, in: location, kind, usage, description } = parameter;
  const type = location === "query" ? PARAMETER_TYPES[kind] : location;
  const notes = usage === undefined ? type : `${type}, ${usage}`;
  return { name, text: `\`${name}\` (${notes}): ${description}` };
}

/** Defines a route's parameters, except `dc` and those of the common groups. */
export function defineOwnParameters(route: Route): readonly Definition[] {
  return listUngrouped(route)
    .filter(({ name }) => name !== "dc")
    .map(defineParameter);
}

export function listOwnStatuses(route: Route): readonly [status: string, meaning: string][] {
  return Object.entries(route.responses).filter((entry) => !COMMON_MEANINGS.has(entry.join(" ")));
}

/**
 * Lists a route's `details`, except the `shared` ones, which are described at `target`. Links to
 * those, to those that `index` has from an earlier route, and to the route's common parameters.
 */
export function formatDetails(
  route: Route,
  details: readonly Definition[],
  shared: readonly Definition[],
  target: string,
  index: DefinitionIndex,
): readonly string[] {
  const unshared = index.split(subtract(details, shared), toAnchor(formatRouteName(route)));
  const hasDatacenter = listUngrouped(route).some(({ name }) => name === "dc");
  const links = [
    ...unshared.links,
    ...linkShared(details, shared, target),
    ...(hasDatacenter ? ["[`dc`](../http-api.md#requests-and-types)"] : []),
    ...listGroups(route).map(([name]) => `[${name.replace("-", " ")}](../http-api.md#${name})`),
  ];
  return [formatDefinitions(unshared.own), formatLabeledList("Shared", links)];
}

function listGroups(route: Route): readonly [name: string, group: readonly RouteParameter[]][] {
  return Object.entries(PARAMETER_GROUPS).filter(([, group]) => hasParameters(route, group));
}

function listUngrouped(route: Route): readonly RouteParameter[] {
  const grouped = listGroups(route).flatMap(([, group]) => group);
  return route.parameters.filter((parameter) => !grouped.includes(parameter));
}
