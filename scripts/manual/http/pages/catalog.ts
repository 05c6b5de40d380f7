import { INDEX_FIELDS, json, type Page } from "../page.ts";
import { BOOLEAN, listOf, mapOf, orNull, ref, STRING, TRUE } from "../schema.ts";
import { PROBE_FIELDS } from "./checks.ts";
import { INSTANCE_FIELDS, INSTANCE_REQUEST_FIELDS } from "./services.ts";

export const CATALOG_READ_PERMISSION = "`node:read` and `service:read`";
export const CAS_INDEX_TEXT = "In a transaction, the index that `cas` and `delete-cas` expect";
export const EXAMPLE_REGISTRATION = {
  request: "PUT /v1/catalog/register",
  body: {
    Node: "db-host",
    Address: "10.0.0.5",
    Service: { Service: "db", ID: "db-1", Port: 5432, Tags: ["primary"] },
    Check: { Name: "db-alive", ServiceID: "db-1", Status: "passing" },
  },
};
export const INSTANCE_LIST = {
  permission: CATALOG_READ_PERMISSION,
  bodies: { 200: json(listOf(ref("CatalogInstance"))) },
};

const TARGET_FIELDS = {
  Datacenter: { text: "The datacenter to write to, unless `dc` is set", default: "The agent's" },
  Token: { text: "The ACL token for this write", default: "The request's token" },
};
const NODE_FIELDS = {
  ID: [STRING, "The node's UUID, or empty"],
  Node: [STRING, "The node's name"],
  Address: [STRING, "The node's address"],
  Datacenter: [STRING, "The node's datacenter"],
  TaggedAddresses: [orNull(mapOf(STRING)), "The node's other addresses, such as `lan` and `wan`"],
} as const;
const NODE_META = [orNull(mapOf(STRING)), "The node's metadata"] as const;
const PREFIXED_INSTANCE_FIELDS = Object.fromEntries(
  Object.entries(INSTANCE_FIELDS).map(([name, field]) => [
    name === "Service" ? "ServiceName" : `Service${name}`,
    field,
  ]),
);

export const CATALOG_PAGE: Page = {
  name: "catalog",
  routes: {
    "PUT /v1/catalog/register": {
      details:
        "Each entry in the body replaces the stored one. The node's other instances and checks stay.",
      permission:
        "`service:write` for the instance, and `node:write` to change the node or its own checks",
      request: "Registration",
      bodies: { 200: json(TRUE) },
      headers: ["X-Kvorum-Warning"],
      examples: [{ title: "Register a database that has no agent", ...EXAMPLE_REGISTRATION }],
    },
    "GET /v1/catalog/services": {
      details:
        "A filter uses the fields of [CatalogInstance](#cataloginstance). The servers appear as the service `consul`.",
      permission: "`service:read`",
      bodies: { 200: json(mapOf(listOf(STRING))) },
      examples: [{ title: "See which services exist", request: "GET /v1/catalog/services" }],
    },
    "GET /v1/catalog/service/*service": {
      ...INSTANCE_LIST,
      details: "The list includes failing instances, and is empty for an unknown service.",
      examples: [{ title: "List those of `db`", request: "GET /v1/catalog/service/db" }],
    },
    "GET /v1/catalog/nodes": {
      permission: "`node:read`",
      bodies: { 200: json(listOf(ref("Node"))) },
      examples: [
        {
          title: "Find a node by its address",
          omitsResponse: true,
          request: "GET /v1/catalog/nodes?filter=Address==%2210.0.0.5%22",
        },
      ],
    },
    "GET /v1/catalog/node/*node": {
      details:
        "The result is `null` for an unknown node. A filter uses the fields of [Instance](#instance).",
      permission: CATALOG_READ_PERMISSION,
      bodies: { 200: json(orNull(ref("NodeServiceMap"))) },
      examples: [{ title: "See what runs on `db-host`", request: "GET /v1/catalog/node/db-host" }],
    },
    "GET /v1/catalog/node-services/*node": {
      details: "A filter uses the fields of [Instance](#instance).",
      permission: CATALOG_READ_PERMISSION,
      bodies: { 200: json(ref("NodeServiceList")) },
      examples: [
        {
          title: "See whether an instance has port 80",
          omitsResponse: true,
          request: "GET /v1/catalog/node-services/db-host?filter=Port==80",
        },
      ],
    },
    "GET /v1/catalog/datacenters": {
      permission: "none",
      bodies: { 200: json(listOf(STRING)) },
      examples: [
        { title: "List the valid values of `dc`", request: "GET /v1/catalog/datacenters" },
      ],
    },
    "PUT /v1/catalog/maintenance/*node": {
      details: "The node's agent need not be running.",
      permission: "`node:write`, or `service:write` for an instance",
      bodies: { 200: json(BOOLEAN) },
      examples: [
        {
          title: "Take `db-host` out of discovery",
          request: "PUT /v1/catalog/maintenance/db-host?enable=true&reason=Upgrade",
        },
      ],
    },
    "PUT /v1/catalog/deregister": {
      details:
        "An instance or check is [also removed from its agent](../services.md#permanent-deregistration). A node returns if its agent still runs.",
      permission: "`node:write`, or `service:write` for an instance or its check",
      request: "Deregistration",
      bodies: { 200: json(TRUE) },
      headers: ["X-Kvorum-Warning"],
      examples: [
        {
          title: "Remove one instance",
          request: "PUT /v1/catalog/deregister",
          body: { Node: "db-host", ServiceID: "db-1" },
        },
        {
          title: "Remove the node",
          request: "PUT /v1/catalog/deregister",
          body: { Node: "db-host" },
        },
      ],
    },
    "PUT /v1/catalog/dismiss/*service": {
      details: "See [the health of a service](../services.md#the-health-of-a-service).",
      permission: "`service:write`",
      bodies: { 200: json(BOOLEAN) },
      examples: [
        {
          title: "`db` was removed on purpose, so it has no such problem",
          request: "PUT /v1/catalog/dismiss/db",
        },
      ],
    },
  },
  requests: {
    Registration: {
      description: "A node, with an optional instance and checks",
      fields: {
        Node: { text: "The node's name", isRequired: true },
        Address: "Its IP address or host name. Required unless `SkipNodeUpdate` is set",
        ID: "A UUID for the node. Registering a known ID with another name renames the node",
        TaggedAddresses: "Its other addresses, such as `wan`",
        NodeMeta:
          'Its metadata. `"external-node": "true"` asks for [external checks](../services.md#external-services)',
        SkipNodeUpdate:
          "Leaves an existing node unchanged, and writes only the instance and checks",
        Service: { text: "An instance on the node", object: "CatalogService" },
        Check: { text: "A check on the node", object: "CatalogCheck" },
        Checks: { text: "Several checks", object: "CatalogCheck" },
        ...TARGET_FIELDS,
      },
      ignored: ["CreateIndex", "ModifyIndex"],
    },
    CatalogService: {
      description:
        "An instance to write to the catalog. Invalid weights are replaced with the default",
      fields: {
        Service: "The service's name. Required except for a transaction's `get`",
        ...INSTANCE_REQUEST_FIELDS,
        Connect: { text: "Settings for a service mesh", object: "CatalogConnect" },
        ModifyIndex: CAS_INDEX_TEXT,
      },
      ignored: ["Datacenter", "ContentHash", "CreateIndex"],
    },
    CatalogCheck: {
      description:
        "A check to write to the catalog. It keeps its status until the next write, unless it is an [external check](../services.md#external-services)",
      fields: {
        Name: "A name for people",
        CheckID: { text: "Identifies the check on its node", default: "`Name`" },
        Node: {
          text: "The node's name. Required in a transaction",
          default: "The registration's node",
        },
        ServiceID: "The ID of an instance on that node. Without it, the check belongs to the node",
        Status: { text: "`passing`, `warning` or `critical`", default: "`critical`" },
        Output: "A message that explains the status",
        Notes: "A description for people",
        Definition: { text: "How to run the check", object: "CatalogCheckDefinition" },
        Type: {
          text: "The type to report, such as `http`",
          default: "Follows from `Definition`, except in a transaction",
        },
        ServiceName: "Replaced with the name of the instance's service",
        ServiceTags: "Replaced with the instance's tags",
        ModifyIndex: CAS_INDEX_TEXT,
      },
      ignored: ["CreateIndex"],
    },
    CatalogCheckDefinition: {
      description:
        "How to run an external check. Only `HTTP` and `TCP` checks run. The fields of other types are only stored",
      fields: {
        ...PROBE_FIELDS,
        Interval: { text: "The pause between runs", default: "`30s`" },
        ScriptArgs: "A program and its arguments",
        DeregisterCriticalServiceAfter:
          "Removes the instance when this check has been critical for this long",
        OSService: "The name of a service of the operating system",
        IntervalDuration: "Overrides `Interval`",
        TimeoutDuration: "Overrides `Timeout`",
        DeregisterCriticalServiceAfterDuration: "Overrides `DeregisterCriticalServiceAfter`",
      },
    },
    Deregistration: {
      description: "The entry to remove. Without `ServiceID` and `CheckID`, it is the whole node",
      fields: {
        Node: { text: "The node's name", isRequired: true },
        ServiceID: "Removes this instance and its checks",
        CheckID: "Removes this check, unless `ServiceID` is set",
        ...TARGET_FIELDS,
      },
      ignored: ["Address"],
    },
  },
  responses: {
    Node: {
      description: "A machine in the catalog",
      fields: { ...NODE_FIELDS, Meta: NODE_META, ...INDEX_FIELDS },
    },
    Instance: {
      description: "An instance in the catalog",
      fields: { ...INSTANCE_FIELDS, ...INDEX_FIELDS },
    },
    CatalogInstance: {
      description: "An instance and its node in one object. The indexes are those of the instance",
      fields: { ...NODE_FIELDS, NodeMeta: NODE_META, ...PREFIXED_INSTANCE_FIELDS, ...INDEX_FIELDS },
    },
    NodeServiceMap: {
      description: "A node with a map of its instances",
      fields: {
        Node: [ref("Node"), "The node"],
        Services: [mapOf(ref("Instance")), "Its instances, by ID"],
      },
    },
    NodeServiceList: {
      description: "A node with a list of its instances",
      fields: {
        Node: [orNull(ref("Node")), "The node, or `null` if it is unknown"],
        Services: [
          orNull(listOf(ref("Instance"))),
          "Its instances. Can be `null` if there are none",
        ],
      },
    },
  },
};
