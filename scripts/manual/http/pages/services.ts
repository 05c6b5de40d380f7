import { SERVICE_SCHEMA } from "../../../../src/daemon/config/schema/services.ts";
import { json, type Page, type RouteText, TEXT } from "../page.ts";
import { BOOLEAN, INTEGER, listOf, mapOf, orNull, ref, type Schema, STRING } from "../schema.ts";

/** The request fields that registrations with an agent and in the catalog share. */
export const INSTANCE_REQUEST_FIELDS = {
  ID: {
    text: "Identifies the instance on its node. Two instances on one node need different IDs",
    default: "The service's name",
  },
  Address: {
    text: "The IP address or host name that clients connect to. `0.0.0.0` and `::` are refused",
    default: "The node's address",
  },
  Port: "The port that clients connect to",
  Tags: "Labels, such as `v2` or `primary`, by which queries and DNS names select instances",
  Meta: "Your own data. An agent accepts 64 pairs, with values of up to 512 characters. Keys have up to 128 letters, digits, `-` and `_`, and cannot start with `consul-`",
  Weights: {
    text: "The instance's weight in DNS SRV records",
    default: "1 and 1",
    object: "Weights",
  },
  Ports: {
    text: "Named ports, for an instance that has several. The default one becomes `Port`",
    object: "NamedPort",
  },
  TaggedAddresses: {
    text: "Other addresses, by name. With `translate_wan_addrs`, other datacenters get the one named `wan`",
    object: "ServiceAddress",
  },
  SocketPath: "The path of a Unix socket that the instance listens on",
  EnableTagOverride:
    "Lets other programs change the tags in the catalog. Otherwise, the agent restores its own tags",
  Kind: "Empty for an ordinary service. See [service mesh fields](mesh.md)",
  Proxy: { text: "Settings for a service mesh", object: "Proxy" },
} as const;

/** The response fields that all forms of an instance share. */
export const INSTANCE_FIELDS = {
  ID: [STRING, "The instance's ID, which is unique on its node"],
  Service: [STRING, "The service's name"],
  Address: [STRING, "The instance's address. If it is empty, use the node's address"],
  Port: [INTEGER, "The instance's port, or 0"],
  Tags: [orNull(listOf(STRING)), "The instance's tags"],
  Meta: [orNull(mapOf(STRING)), "The instance's metadata"],
  Weights: [ref("Weights"), "Its weight in DNS SRV records"],
  Ports: [listOf(ref("NamedPort")), "Its named ports", "optional"],
  TaggedAddresses: [
    mapOf(ref("ServiceAddress")),
    "Its other addresses. An agent adds an IP address as `lan_ipv4` and `wan_ipv4`, or their `ipv6` forms",
    "optional",
  ],
  SocketPath: [STRING, "Its Unix socket", "optional"],
  EnableTagOverride: [BOOLEAN, "Whether its agent accepts tags that were changed in the catalog"],
  Kind: [STRING, "Its role in a service mesh", "optional"],
  Proxy: [ref("Proxy"), "Settings for a service mesh", "optional"],
  Connect: [ref("CatalogConnect"), "Settings for a service mesh", "optional"],
} as const;

function describeHealthRoute(schema: Schema): Omit<RouteText, "examples"> {
  const body = { ...json(schema), ...TEXT };
  const notFound = { ...json({ anyOf: [schema, STRING] }), ...TEXT };
  return {
    permission: "`service:read`",
    bodies: { 200: body, 404: notFound, 429: body, 503: body },
    headers: ["X-Consul-Reason"],
  };
}

export const SERVICES_PAGE: Page = {
  name: "services",
  routes: {
    "PUT /v1/agent/service/register": {
      details:
        "To change an instance, send its whole definition again with the same ID. Checks that keep their ID keep their status.",
      permission: "`service:write`, and `host:write` for a script check",
      request: "ServiceDefinition",
      examples: [
        {
          title: "Register an instance that reports its own health",
          request: "PUT /v1/agent/service/register",
          body: {
            Name: "web",
            ID: "web-1",
            Port: 8080,
            Tags: ["v2"],
            Meta: { zone: "a" },
            Weights: { Passing: 10, Warning: 1 },
            Check: { TTL: "5m", Status: "passing" },
          },
        },
        {
          title: "Register one that the agent checks over HTTP",
          request: "PUT /v1/agent/service/register",
          body: {
            Name: "api",
            Port: 9090,
            Check: {
              HTTP: "http://127.0.0.1:9090/health",
              Interval: "10s",
              DeregisterCriticalServiceAfter: "1h",
            },
          },
        },
      ],
    },
    "GET /v1/agent/services": {
      details: "For those of the whole cluster, use the [health routes](health.md).",
      permission: "`service:read`",
      bodies: { 200: json(mapOf(ref("AgentService"))) },
      headers: ["X-Consul-Results-Filtered-By-ACLs"],
      examples: [
        {
          title: "List the instances in one zone",
          request: "GET /v1/agent/services?filter=Meta.zone==a",
        },
      ],
    },
    "GET /v1/agent/service/*id": {
      permission: "`service:read`",
      bodies: { 200: json(ref("AgentService")) },
      headers: ["X-Consul-ContentHash"],
      examples: [
        { title: "Read `web-1`", omitsResponse: true, request: "GET /v1/agent/service/web-1" },
      ],
    },
    "GET /v1/agent/health/service/id/*id": {
      ...describeHealthRoute(ref("AgentServiceHealth")),
      details:
        "The HTTP status follows the health, so a load balancer can use this route as its probe. `Accept: text/plain` has the same effect as `format=text`.",
      examples: [
        {
          title: "Probe one instance",
          request: "GET /v1/agent/health/service/id/web-1?format=text",
        },
      ],
    },
    "GET /v1/agent/health/service/name/*name": {
      ...describeHealthRoute(listOf(ref("AgentServiceHealth"))),
      details: "The least healthy instance decides the status.",
      examples: [
        {
          title: "Probe all instances of `web`",
          request: "GET /v1/agent/health/service/name/web?format=text",
        },
      ],
    },
    "PUT /v1/agent/service/maintenance/*id": {
      details:
        "The mode adds the critical check `_service_maintenance:ID`, which takes the instance out of DNS and `?passing` results. It survives restarts.",
      permission: "`service:write`",
      examples: [
        {
          title: "Take an instance out of service",
          request: "PUT /v1/agent/service/maintenance/web-1?enable=true&reason=deploy",
        },
        {
          title: "Its probe now fails",
          request: "GET /v1/agent/health/service/id/web-1?format=text",
          status: 503,
        },
      ],
    },
    "PUT /v1/agent/maintenance": {
      details:
        "The mode adds the critical check `_node_maintenance`, which affects all of the node's instances.",
      permission: "`node:write`",
      examples: [
        { title: "Take the node out of service", request: "PUT /v1/agent/maintenance?enable=true" },
        { title: "Bring it back", request: "PUT /v1/agent/maintenance?enable=false" },
      ],
    },
    "PUT /v1/agent/service/deregister/*id": {
      details:
        "Send this to the agent that has the instance. From another machine, or if that agent is gone, [deregister it from the catalog](catalog.md#put-v1catalogderegister).",
      permission: "`service:write`",
      examples: [{ title: "Remove `web-1`", request: "PUT /v1/agent/service/deregister/web-1" }],
    },
  },
  requests: {
    ServiceDefinition: {
      description:
        'An instance of a service. The second column has the keys of a [configuration file](../services.md#registering). The route also accepts that form, as `{"service": {…}}`',
      config: SERVICE_SCHEMA,
      fields: {
        Name: {
          text: "The service's name, which all of its instances share. For DNS, use only letters, digits and hyphens",
          isRequired: true,
        },
        Check: { text: "A health check", object: "ServiceCheck" },
        Checks: { text: "Several health checks", object: "ServiceCheck" },
        ...INSTANCE_REQUEST_FIELDS,
        Connect: { text: "Settings for a service mesh", object: "Connect" },
        Token: {
          text: "The ACL token with which the agent writes the instance to the catalog",
          default: "The request's token",
        },
      },
    },
    Weights: {
      description:
        "The share of traffic that an instance asks for, relative to the others. Only clients that read weights apply it. In a configuration file, both fields default to 1",
      fields: {
        Passing: { text: "The weight while all checks pass, from 1 to 65535", isRequired: true },
        Warning: "The weight while a check has a warning, from 0 to 65535",
      },
    },
    NamedPort: {
      description: "One of several ports of an instance",
      fields: {
        Name: { text: "A name that is unique within the instance", isRequired: true },
        Port: { text: "From 1 to 65535", isRequired: true },
        Default: "Marks the port that DNS returns. Exactly one port must set it",
      },
    },
    ServiceAddress: {
      description: "Another address of an instance",
      fields: { Address: "An IP address or host name", Port: "The port at that address" },
    },
  },
  responses: {
    AgentService: {
      description: "An instance as its agent stores it",
      fields: {
        ...INSTANCE_FIELDS,
        ContentHash: [
          STRING,
          "A hash of the definition, if a single instance was requested",
          "optional",
        ],
      },
    },
    AgentServiceHealth: {
      description: "The health of an instance according to its agent",
      fields: {
        AggregatedStatus: [
          STRING,
          "The worst status: `passing`, `warning`, `critical` or `maintenance`",
        ],
        Service: [orNull(ref("AgentService")), "The instance, or `null` with status 404"],
        Checks: [
          orNull(listOf(ref("Check"))),
          "Its checks and those of the node. Their `Type` and `Definition` have empty values",
        ],
      },
    },
  },
};
