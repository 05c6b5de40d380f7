import { json, type Page } from "../page.ts";
import { listOf, orNull } from "../schema.ts";
import { CATALOG_READ_PERMISSION, INSTANCE_LIST } from "./catalog.ts";
import { HEALTH_LIST } from "./health.ts";

const NATIVE = "Marks an instance that accepts mesh connections without a proxy";
const CONFIG = "Free-form settings for the proxy";
const MESH_GATEWAY = { text: "How to reach other datacenters", object: "MeshGateway" };

export const MESH_PAGE: Page = {
  name: "mesh",
  isBrief: true,
  routes: {
    "GET /v1/catalog/connect/*service": {
      ...INSTANCE_LIST,
      details: "`tag` has no effect.",
      examples: [
        {
          title: "Register a proxy for `db`",
          request: "PUT /v1/catalog/register",
          body: {
            Node: "db-host",
            Address: "10.0.0.5",
            Service: {
              Service: "db-proxy",
              Kind: "connect-proxy",
              Port: 21000,
              Proxy: { DestinationServiceName: "db" },
            },
          },
        },
        { title: "Find it", request: "GET /v1/catalog/connect/db" },
      ],
    },
    "GET /v1/health/connect/*service": {
      ...HEALTH_LIST,
      details: "`tag` has no effect.",
      examples: [
        { title: "Find the healthy proxies of `db`", request: "GET /v1/health/connect/db?passing" },
      ],
    },
    "GET /v1/health/ingress/*name": {
      permission: CATALOG_READ_PERMISSION,
      bodies: { 200: json(listOf({})) },
      examples: [
        { title: "No service has an ingress gateway", request: "GET /v1/health/ingress/db" },
      ],
    },
    "GET /v1/catalog/gateway-services/*name": {
      permission: CATALOG_READ_PERMISSION,
      bodies: { 200: json(orNull(listOf({}))) },
      examples: [
        { title: "No gateway has services", request: "GET /v1/catalog/gateway-services/edge" },
      ],
    },
  },
  requests: {
    Connect: {
      description: "The mesh settings of an instance on an agent",
      fields: {
        Native: NATIVE,
        SidecarService: {
          text: "Also registers a proxy as `ID-sidecar-proxy`, but does not start it. All of its fields are optional, and it cannot have an `ID`",
          object: "ServiceDefinition",
        },
      },
    },
    CatalogConnect: {
      description: "The mesh settings of an instance in the catalog",
      fields: { Native: NATIVE, SidecarService: "Ignored. In a transaction, it must be empty" },
    },
    Proxy: {
      description: "The settings of a proxy or gateway",
      fields: {
        DestinationServiceName:
          "The service behind the proxy. Required for the kind `connect-proxy`",
        DestinationServiceID: "The instance behind the proxy",
        LocalServiceAddress: "The address at which the proxy reaches that instance",
        LocalServicePort: "The port at which the proxy reaches that instance",
        Config: CONFIG,
        Upstreams: {
          text: "The services that the instance calls through the proxy",
          object: "Upstream",
        },
        MeshGateway: MESH_GATEWAY,
        Expose: { text: "Paths that are reachable from outside the mesh", object: "Expose" },
      },
    },
    Upstream: {
      description: "A destination of a proxy",
      fields: {
        DestinationType: { text: "`service` or `prepared_query`", default: "`service`" },
        DestinationName: "The name of the service or query. Required for the kind `connect-proxy`",
        DestinationNamespace: "The destination's namespace",
        Datacenter: "The destination's datacenter",
        LocalBindAddress: "The address on which the proxy listens for this destination",
        LocalBindPort: "The port on which it listens. Required for the kind `connect-proxy`",
        Config: CONFIG,
        MeshGateway: MESH_GATEWAY,
      },
    },
    MeshGateway: {
      description: "The choice of a gateway",
      fields: { Mode: "`none`, `local` or `remote`" },
    },
    Expose: {
      description: "The paths that a proxy exposes",
      fields: {
        Checks: "Asks it to expose the paths of the instance's checks",
        Paths: { text: "Other paths", object: "ExposedPath" },
      },
    },
    ExposedPath: {
      description: "One exposed path",
      fields: {
        Path: "The URL path",
        ListenerPort: "The proxy's port for it",
        LocalPathPort: "The instance's port for it",
        Protocol: "`http` or `http2`",
        ParsedFromCheck: "Whether the path comes from a check",
      },
    },
  },
  responses: {},
};
