// The paths of the list routes. They derive from the route tables, so new routes are included.
import { UI_LISTS } from "../../../src/api/consul/lists/index.ts";
import { HTTP_API_ROUTES } from "../../../src/api/consul/routes/index.ts";
import { RESOURCE_KINDS } from "../../../src/model/kubernetes/index.ts";

export const KEY_LIST_PATHS = ["/v1/kv/?recurse", "/v1/kv/?keys", "/v1/kv/bench/?keys&separator=/"];

/** Routes without a path parameter that are not lists, or that never end. */
const OTHER_ROUTES = ["/v1/snapshot", "/v1/agent/monitor", "/v1/watch"];
const UI_LIST_QUERIES: Readonly<Record<string, string>> = {
  instances: "?under=consul",
  keys: "?under=bench/million/",
  kubernetes: "?kind=Pod",
};
const ENGINE_LISTS = ["services", "tasks", "nodes", "networks", "secrets", "configs"];

/** Every list of the HTTP API other than those of keys. */
export const HTTP_LIST_PATHS = [
  ...HTTP_API_ROUTES.filter(({ method, path }) => method === "GET" && !path.includes("*"))
    .map(({ path }) => path)
    .filter((path) => !OTHER_ROUTES.includes(path)),
  ...["catalog/service", "health/service", "health/checks"].map((list) => `/v1/${list}/consul`),
  ...["catalog/node", "health/node", "session/node"].map((list) => `/v1/${list}/s1`),
  "/v1/health/state/any",
  "/v1/config/service-defaults",
  ...Object.keys(UI_LISTS).map(
    (list) => `/v1/internal/ui/list/${list}${UI_LIST_QUERIES[list] ?? ""}`,
  ),
  ...ENGINE_LISTS.map((list) => `/v1/engine/${list}`),
];

export const KUBERNETES_LIST_PATHS = Object.values(RESOURCE_KINDS).map(
  ({ group, version, plural }) =>
    `${group === "" ? "/api" : `/apis/${group}`}/${version}/${plural}`,
);
