import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { indentJson, type JsonValue, quoteJson } from "../../../lib/util/json.ts";
import { memoizeRecurring } from "../../../lib/util/memoize.ts";
import { compareStrings } from "../../../lib/util/sort-steps.ts";
import {
  type CatalogNode,
  decodeDeregistration,
  decodeRegistration,
  deregistrationDecoder,
  type InstanceWithChecks,
  type MethodRequest,
  type ReadOptions,
  type ReadResponse,
  registrationDecoder,
  type ServiceWithNode,
  UnknownFieldError,
  writeNode,
  writeNodes,
  writeServiceNode,
  writeServiceNodes,
  writeServiceTags,
  writeStringList,
} from "../../../model/index.ts";
import { describeDeregistration, describeRegistration } from "../audited-objects.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { parseCacheControl } from "../cache-control.ts";
import {
  buildCacheHeaders,
  CACHE_PARAMETERS,
  type CachedRead,
  readThroughCache,
} from "../cached.ts";
import { addLiveAgentWarning, getNodeRemovalHeaders } from "../live-agent.ts";
import {
  buildConsistencyHeaders,
  getTargetDatacenter,
  parseNodeMetaParams,
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readListFromBackend,
  rejectNamespaceParam,
  validateConsistencyParams,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { type ListFormat, respondWithList, selectListRows } from "../responses/list-response.ts";
import {
  FALSE_RESPONSE,
  jsonResponse,
  type RouteResponse,
  TRUE_RESPONSE,
  textResponse,
} from "../responses/route-response.ts";
import {
  pathParam,
  queryParam,
  type Route,
  type RouteContext,
  type RouteParameter,
} from "../route.ts";
import {
  translateInstanceAddresses,
  translateNodeAddress,
  translateRowsIfRemote,
} from "../translate-addresses.ts";
import { readFilteredServices, type ServiceTagsEntry } from "./catalog-filter.ts";
import { respondWithNodeServices } from "./catalog-node.ts";

const NODE = pathParam("node", "The node's name or ID");
const SERVICE = pathParam("service", "The service's name");
export const META = queryParam(
  "node-meta",
  "text",
  "Filter by node metadata, as `name:value`. All pairs must match",
  "repeatable",
);
export const NEAR = queryParam(
  "near",
  "text",
  "Sort by estimated round-trip time from this node. `_agent` means the agent's own node",
);
export const FILTER = queryParam("filter", "text", "A filter expression that entries must match");
const TAG = queryParam("tag", "text", "Only instances that have all of these tags", "repeatable");

/** Returns the error message for invalid read options instead of throwing it. */
function getConsistencyError(call: HttpApiRequest, context: RouteContext): string | undefined {
  try {
    validateConsistencyParams(call, context);
    return undefined;
  } catch (error) {
    if (error instanceof BadRequestError) return error.message;
    throw error;
  }
}

/** Parameters of reads that return service instances. */
export const SERVICE_INSTANCE_PARAMETERS: readonly RouteParameter[] = [
  SERVICE,
  TAG,
  META,
  NEAR,
  FILTER,
  ...CACHE_PARAMETERS,
  ...READ_PARAMETERS,
];

const NODES_FORMAT: ListFormat<CatalogNode> = {
  writeRow: writeNode,
  writeWhole: writeNodes,
  sharesPages: true,
};
const INSTANCES_FORMAT: ListFormat<ServiceWithNode> = {
  writeRow: writeServiceNode,
  writeWhole: writeServiceNodes,
  sharesPages: true,
};
const SERVICE_TAGS_FORMAT: ListFormat<ServiceTagsEntry> = {
  open: "{",
  close: "}",
  writeRow: ([name, tags]) => `${quoteJson(name)}:${writeStringList([...tags])}`,
  sharesPages: true,
};

export const catalogRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/catalog/register",
    description: "Register or update a node, and optionally a service and checks",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule("The entries to write", registrationDecoder),
    responses: {
      200: "Always `true`",
      400: "The request body is invalid",
      500: "A field is invalid",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const input = decodeCatalogBody(call, decodeRegistration);
      const datacenter = getTargetDatacenter(call, context, input.datacenter);
      const registration = {
        ...input.registration,
        node: { ...input.registration.node, datacenter: datacenter || context.config.datacenter },
      };
      const options = { datacenter, token: input.token || call.token };
      call.audit?.attributeTo(options.token);
      call.audit?.add(describeRegistration(registration));
      await context.writes.run(call, datacenter, {
        send: () => context.backend.call("Catalog.Register", { registration, options }),
        // A registration that is refused throws.
        readCommit: () => true,
      });
      return addLiveAgentWarning(TRUE_RESPONSE, context, [registration.node.node], options);
    },
  },
  {
    method: "PUT",
    path: "/v1/catalog/deregister",
    description:
      "Deregister a check, a service with its checks, or a node with all its services and checks",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule("The entry to remove", deregistrationDecoder),
    responses: {
      200: "`true`, even if nothing matched",
      400: "The request body is invalid",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const { datacenter, token, ...what } = decodeCatalogBody(call, decodeDeregistration);
      const options = {
        datacenter: getTargetDatacenter(call, context, datacenter),
        token: token || call.token,
      };
      call.audit?.attributeTo(options.token);
      call.audit?.add([describeDeregistration(what)]);
      const wholeNode = what.serviceId === "" && what.checkId === "";
      const headers =
        wholeNode && what.node !== ""
          ? await getNodeRemovalHeaders(context, what.node, options)
          : [];
      await context.backend.call("Catalog.Deregister", { ...what, options });
      return headers.length === 0 ? TRUE_RESPONSE : { ...TRUE_RESPONSE, headers };
    },
  },
  {
    method: "PUT",
    path: "/v1/catalog/dismiss/*service",
    description: "End the problem of a service that has lost its last instance (Kvorum only)",
    parameters: [SERVICE, ...WRITE_PARAMETERS],
    responses: {
      200: "`true`, or `false` if the service is not recorded as lost",
      400: "The service name is missing",
    },
    async handle(call, context) {
      const service = requirePathParam(call, "service name");
      const options = parseWriteOptions(call, context);
      const wasLost = await context.backend.call("Catalog.Dismiss", { service, options });
      return wasLost ? TRUE_RESPONSE : FALSE_RESPONSE;
    },
  },
  {
    method: "GET",
    path: "/v1/catalog/datacenters",
    description: "List the datacenters, nearest first",
    parameters: CACHE_PARAMETERS,
    responses: {
      200: "A list of names",
      400: "A parameter is invalid; the list still follows the error message",
    },
    async handle(call, context) {
      const { cache } = context;
      const cacheControl = parseCacheControl(call);
      const errorMessage = getConsistencyError(call, context);
      if (errorMessage !== undefined) {
        const list = writeStringList(await context.backend.call("Catalog.Datacenters", {}));
        // Match Consul, which appends the datacenter list to this error message.
        return textResponse(
          400,
          errorMessage +
            (context.config.alwaysPretty || call.query.has("pretty")
              ? `${indentJson(list)}\n`
              : list),
        );
      }
      if (cache === undefined || !call.query.has("cached"))
        return jsonResponse(writeStringList(await context.backend.call("Catalog.Datacenters", {})));
      const { response, hit, ageMs } = await cache.get(
        "Catalog.Datacenters",
        {},
        cacheControl,
        call.onGone,
      );
      return jsonResponse(writeStringList(response), buildCacheHeaders(hit, ageMs));
    },
  },
  {
    method: "GET",
    path: "/v1/catalog/nodes",
    description: "List the nodes",
    parameters: [META, NEAR, FILTER, ...READ_PARAMETERS],
    responses: { 200: "A list of nodes" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Catalog.Nodes", {
          nodeMeta: parseNodeMetaParams(call),
          near: getNearParam(call, context),
          options,
        });
        const format = translateRowsIfRemote(
          context,
          options.datacenter,
          NODES_FORMAT,
          translateNodeAddress,
        );
        const headers = buildConsistencyHeaders(read.meta, options.consistency);
        return respondWithList(context, read, format, headers);
      });
    },
  },
  {
    method: "GET",
    path: "/v1/catalog/services",
    description: "List the names of all services with their tags",
    parameters: [META, FILTER, ...CACHE_PARAMETERS, ...READ_PARAMETERS],
    responses: { 200: "A map of service names to tags" },
    handle(call, context) {
      rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      const request = { nodeMeta: parseNodeMetaParams(call), options };
      return withReadErrorHeaders(() => listServices(call, context, request));
    },
  },
  createInstancesRoute("/v1/catalog/service/*service", "List the instances of a service", false),
  createInstancesRoute(
    "/v1/catalog/connect/*service",
    "List a service's mesh-capable instances: proxies and Connect-native instances",
    true,
  ),
  createNodeRoute("/v1/catalog/node/*node", "Read a node with its services by ID", "map"),
  createNodeRoute(
    "/v1/catalog/node-services/*node",
    "Read a node with its services as a list",
    "list",
  ),
];

export const DECODE_ERROR_PREFIX = "Request decode failed: ";

/**
 * Decodes a catalog request body. If the body has a `Namespace` field, the error includes Consul's
 * hint that namespaces require Consul Enterprise.
 */
function decodeCatalogBody<T>(call: HttpApiRequest, decode: (body: JsonValue) => T): T {
  try {
    return decodeBody(call.body, decode, DECODE_ERROR_PREFIX);
  } catch (error) {
    if (
      !(error instanceof KvorumError) ||
      !(error.cause instanceof UnknownFieldError) ||
      error.cause.field !== "Namespace"
    )
      throw error;
    throw new KvorumError(
      error.code,
      `${error.message} - Namespaces are a Consul Enterprise feature`,
      { cause: error },
    );
  }
}

/** Returns the `near` parameter, resolving `_agent` to this agent's node name. */
export function getNearParam(call: HttpApiRequest, context: RouteContext): string {
  const near = call.query.get("near");
  return near === "_agent" ? context.config.nodeName : near;
}

/** Returns the path parameter. Throws a 400 error with Consul's message if it is empty. */
export function requirePathParam(call: HttpApiRequest, what: string): string {
  if (call.rest === "") throw new BadRequestError(`Missing ${what}`);
  return call.name;
}

/** Parses a request for a service's instances. As in Consul, Connect queries ignore tags. */
export function parseInstancesRequest(
  call: HttpApiRequest,
  context: RouteContext,
  connect: boolean,
): MethodRequest<"Catalog.ServiceNodes"> {
  const options = parseReadOptions(call, context);
  return {
    service: requirePathParam(call, "service name"),
    connect,
    tags: connect ? [] : call.query.all("tag"),
    nodeMeta: parseNodeMetaParams(call),
    near: getNearParam(call, context),
    options,
  };
}

async function listServices(
  call: HttpApiRequest,
  context: RouteContext,
  request: MethodRequest<"Catalog.Services">,
): Promise<RouteResponse> {
  const { filter, consistency } = request.options;
  if (filter !== "") {
    const matching = await readFilteredServices(call, context, request);
    const headers = buildConsistencyHeaders(matching.meta, consistency);
    return respondWithList(context, matching, SERVICE_TAGS_FORMAT, headers);
  }
  const { read, source } = await readThroughCache(call, context, "Catalog.Services", request);
  const headers = [...source, ...buildConsistencyHeaders(read.meta, consistency)];
  if (read.more === undefined) return jsonResponse(writeServiceTags(read.value), headers);
  const services = selectListRows(read, listServiceTags);
  return respondWithList(context, services, SERVICE_TAGS_FORMAT, headers);
}

/** Sorts a page of services, because an object lists names that look like numbers first. */
const listServiceTags = memoizeRecurring(
  (page: Readonly<Record<string, readonly string[]>>): readonly ServiceTagsEntry[] =>
    Object.entries(page).sort(([a], [b]) => compareStrings(a, b)),
);

function createInstancesRoute(path: Route["path"], description: string, connect: boolean): Route {
  return {
    method: "GET",
    path,
    description,
    parameters: SERVICE_INSTANCE_PARAMETERS,
    responses: { 200: "A list of instances", 400: "A parameter is invalid" },
    handle(call, context): Promise<RouteResponse> {
      rejectNamespaceParam(call);
      const request = parseInstancesRequest(call, context, connect);
      return respondWithInstances(context, request.options, INSTANCES_FORMAT, () =>
        readThroughCache(call, context, "Catalog.ServiceNodes", request),
      );
    },
  };
}

/** Responds with the instances that `readInstances` returns, or with its error. */
export function respondWithInstances<Row extends ServiceWithNode | InstanceWithChecks>(
  context: RouteContext,
  { datacenter, consistency }: ReadOptions,
  format: ListFormat<Row>,
  readInstances: () => Promise<CachedRead<ReadResponse<readonly Row[]>>>,
): Promise<RouteResponse> {
  return withReadErrorHeaders(async () => {
    const { read, source } = await readInstances();
    const headers = [...source, ...buildConsistencyHeaders(read.meta, consistency)];
    const translated = translateRowsIfRemote(
      context,
      datacenter,
      format,
      translateInstanceAddresses,
    );
    return respondWithList(context, read, translated, headers);
  });
}

function createNodeRoute(path: Route["path"], description: string, shape: "map" | "list"): Route {
  return {
    method: "GET",
    path,
    description,
    parameters: [NODE, FILTER, ...READ_PARAMETERS],
    responses: { 200: "The node and its instances" },
    handle(call, context): Promise<RouteResponse> {
      rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      const node = requirePathParam(call, "node name");
      return withReadErrorHeaders(async () => {
        const request = { node, options };
        const read = await readListFromBackend(call, context, "Catalog.NodeServices", request);
        return respondWithNodeServices(context, read, shape, options);
      });
    },
  };
}
