import { INDEX_FIELDS, json, type Page } from "../page.ts";
import { listOf, orNull, ref, STRING } from "../schema.ts";
import { CATALOG_READ_PERMISSION, EXAMPLE_REGISTRATION } from "./catalog.ts";

export const HEALTH_LIST = {
  permission: CATALOG_READ_PERMISSION,
  bodies: { 200: json(listOf(ref("InstanceHealth"))) },
};
const CHECK_LIST = {
  permission: CATALOG_READ_PERMISSION,
  bodies: { 200: json(listOf(ref("Check"))) },
};

export const HEALTH_PAGE: Page = {
  name: "health",
  routes: {
    "GET /v1/health/service/*service": {
      ...HEALTH_LIST,
      details:
        "Without `passing`, the list includes failing instances. With it, the list also omits those with a warning, which DNS still returns. An unknown service gives an empty list.",
      examples: [
        { title: "Register an instance for the examples on this page", ...EXAMPLE_REGISTRATION },
        {
          title: "Find the healthy instances with a tag",
          request: "GET /v1/health/service/db?passing&tag=primary",
        },
      ],
    },
    "GET /v1/health/services": {
      ...HEALTH_LIST,
      details: "Consul does not have this route.",
      headers: ["X-Kvorum-Total", "X-Kvorum-Next"],
      examples: [
        {
          title: "List up to 20 failing instances. Here there are none",
          request: "GET /v1/health/services?filter=Checks.Status==critical&limit=20",
        },
      ],
    },
    "GET /v1/health/checks/*service": {
      ...CHECK_LIST,
      details:
        "This omits the checks of nodes, so an instance on a failed machine can still appear to pass.",
      examples: [
        { title: "List those of `db`", omitsResponse: true, request: "GET /v1/health/checks/db" },
      ],
    },
    "GET /v1/health/node/*node": {
      ...CHECK_LIST,
      details: "This includes the checks of its instances.",
      examples: [{ title: "See whether `node-1` is alive", request: "GET /v1/health/node/node-1" }],
    },
    "GET /v1/health/state/*state": {
      ...CHECK_LIST,
      examples: [
        {
          title: "List all failing checks. Here there are none",
          request: "GET /v1/health/state/critical",
        },
      ],
    },
  },
  requests: {},
  responses: {
    InstanceHealth: {
      description: "An instance with its node and checks. The worst check decides its health",
      fields: {
        Node: [ref("Node"), "The machine"],
        Service: [ref("Instance"), "The instance"],
        Checks: [listOf(ref("Check")), "The checks of the instance and of the node itself"],
      },
    },
    Check: {
      description: "A check with its latest result",
      fields: {
        Node: [STRING, "The node's name"],
        CheckID: [
          STRING,
          "The check's ID. `serfHealth` is the built-in check that the node's agent is alive",
        ],
        Name: [STRING, "Its name"],
        Status: [STRING, "`passing`, `warning` or `critical`"],
        Notes: [STRING, "Its description, or the reason for maintenance mode"],
        Output: [
          STRING,
          "The message of its last run. While the status is unchanged, the catalog's copy is updated only once per `check_update_interval`",
        ],
        ServiceID: [STRING, "The instance's ID, or empty for a check of the node"],
        ServiceName: [STRING, "The name of that instance's service"],
        ServiceTags: [orNull(listOf(STRING)), "That instance's tags"],
        Type: [
          STRING,
          "`http`, `tcp`, `udp`, `grpc`, `h2ping`, `script`, `docker`, `ttl`, `alias`, `maintenance` or empty",
        ],
        Interval: [STRING, "Only in `/v1/agent/checks`: its interval, or empty", "optional"],
        Timeout: [
          STRING,
          "Only in `/v1/agent/checks`: its timeout, or empty for the default",
          "optional",
        ],
        Definition: [
          ref("CatalogCheckDefinition"),
          "Empty unless the check was registered directly in the catalog",
        ],
        ...INDEX_FIELDS,
      },
    },
  },
};
