import { KvorumError } from "../../../lib/util/errors.ts";
import { quoteJson } from "../../../lib/util/json.ts";
import {
  type ConsistencyMode,
  decodePreparedQuery,
  type QuerySource,
  writePreparedQuery,
  writeQueryExecutionFrame,
  writeQueryExplanation,
  writeQueryInstance,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { CACHE_PARAMETERS, readThroughCache } from "../cached.ts";
import { MethodNotAllowedError } from "../errors.ts";
import { parseBool, parseInteger } from "../numbers.ts";
import {
  buildConsistencyHeaders,
  callBackend,
  parseReadOptions,
  READ_PARAMETERS,
  readFromBackend,
  readListFromBackend,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { respondWithList, selectListRows } from "../responses/list-response.ts";
import {
  emptyResponse,
  jsonResponse,
  type RouteResponse,
  textResponse,
} from "../responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../route.ts";
import { translateInstanceAddresses, translateRowsIfRemote } from "../translate-addresses.ts";
import { DECODE_ERROR_PREFIX, getNearParam } from "./catalog.ts";

const QUERY = pathParam("query", "The query's id");
const LIMIT = queryParam(
  "limit",
  "integer",
  "With /execute: maximum number of instances to return",
);
const CONNECT = queryParam(
  "connect",
  "boolean",
  "With /execute: return the service's Connect-capable instances",
);
const NEAR = queryParam(
  "near",
  "text",
  "With /execute: sort by estimated round-trip time from this node. Use _agent for the agent's node or _ip for the client's",
);
/** The JSON to decode if an update request has an empty body. */
const EMPTY_OBJECT = Buffer.from("{}");
const BODY = createJsonBodyRule("Name, Session, Token, Service, DNS, Template");

export const queryRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/query",
    description: "List the prepared queries",
    parameters: READ_PARAMETERS,
    responses: { 200: "A list of queries" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Query.List", { options });
        const headers = buildConsistencyHeaders(read.meta, options.consistency);
        return respondWithList(context, read, { writeRow: writePreparedQuery }, headers);
      });
    },
  },
  {
    method: "POST",
    path: "/v1/query",
    description: "Create a prepared query",
    parameters: WRITE_PARAMETERS,
    body: BODY,
    responses: {
      200: "The query's ID",
      400: "The request body is invalid",
      500: "A field is invalid",
    },
    async handle(call, context) {
      const query = decodeBody(call.body, decodePreparedQuery, DECODE_ERROR_PREFIX);
      const id = await callBackend(call, context, "Query.Create", { query });
      call.audit?.add([{ action: "write", type: "query", name: query.name, id }]);
      return jsonResponse(`{"ID":${quoteJson(id)}}`);
    },
  },
  {
    method: "GET",
    path: "/v1/query/*query",
    description: "Read a prepared query, or execute or explain it by id or name",
    parameters: [QUERY, LIMIT, CONNECT, NEAR, ...CACHE_PARAMETERS, ...READ_PARAMETERS],
    responses: {
      200: "A list containing the query. With /execute, its results; with /explain, the query as it would be executed",
      404: "No such query",
    },
    handle(call, context) {
      if (call.path.endsWith("/execute")) return executePreparedQuery(call, context);
      if (call.path.endsWith("/explain")) return explainPreparedQuery(call, context);
      const options = parseReadOptions(call, context);
      return runPreparedQueryRead(async () => {
        const { value, meta } = await readFromBackend(call, context, "Query.Get", {
          id: call.name,
          options,
        });
        // Servers running the oldest supported version return `undefined` for a missing query
        // instead of an error.
        if (value === undefined) throw new KvorumError("not-found", "Query not found");
        return jsonResponse(
          `[${writePreparedQuery(value)}]`,
          buildConsistencyHeaders(meta, options.consistency),
        );
      });
    },
  },
  {
    method: "PUT",
    path: "/v1/query/*query",
    description: "Update a prepared query",
    parameters: [QUERY, ...WRITE_PARAMETERS],
    body: BODY,
    responses: {
      200: "The query was updated",
      400: "The request body is invalid",
      500: "A field is invalid, or the query does not exist",
    },
    async handle(call, context) {
      rejectSubresourceWrite(call);
      const query = {
        ...decodeBody(
          call.body.length === 0 ? EMPTY_OBJECT : call.body,
          decodePreparedQuery,
          DECODE_ERROR_PREFIX,
        ),
        id: call.name,
      };
      await callBackend(call, context, "Query.Update", { query });
      return emptyResponse(200);
    },
  },
  {
    method: "DELETE",
    path: "/v1/query/*query",
    description: "Delete a prepared query",
    parameters: [QUERY, ...WRITE_PARAMETERS],
    responses: { 200: "The query was deleted", 500: "No such query" },
    async handle(call, context) {
      rejectSubresourceWrite(call);
      await callBackend(call, context, "Query.Delete", { id: call.name });
      return emptyResponse(200);
    },
  },
  {
    method: "OPTIONS",
    path: "/v1/query/*query",
    description:
      "List the allowed methods; unlike other endpoints, the response body is an empty object",
    parameters: [QUERY],
    responses: { 200: "{}" },
    handle: (call): RouteResponse =>
      jsonResponse("{}", ["Allow", `OPTIONS,${getAllowedMethods(call)}`]),
  },
  {
    method: "*",
    path: "/v1/query/*query",
    description: "Reject other methods; unlike other endpoints, the Allow header omits OPTIONS",
    parameters: [QUERY],
    responses: { 405: "The method is not allowed" },
    handle(call): RouteResponse {
      throw new MethodNotAllowedError(call.method, getAllowedMethods(call));
    },
  },
];

/** Returns whether the path is the read-only `/execute` or `/explain` subresource. */
function isSubresource(call: HttpApiRequest): boolean {
  return call.path.endsWith("/execute") || call.path.endsWith("/explain");
}

function getAllowedMethods(call: HttpApiRequest): string {
  return isSubresource(call) ? "GET" : "GET,PUT,DELETE";
}

function rejectSubresourceWrite(call: HttpApiRequest): void {
  if (isSubresource(call)) throw new MethodNotAllowedError(call.method, "GET");
}

/** Executes a prepared query. It never blocks, even if `index` is set. */
function executePreparedQuery(call: HttpApiRequest, context: RouteContext): Promise<RouteResponse> {
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  const request = {
    idOrName: getQueryIdOrName(call, "/execute"),
    connect: parseConnectParam(call),
    limit: parseLimit(call),
    source: getQuerySource(call, context),
    options,
  };
  return runPreparedQueryRead(async () => {
    const { read, source } = await readThroughCache(call, context, "Query.Execute", request);
    const headers = [...source, ...buildConsistencyHeaders(read.meta, options.consistency)];
    const { found, more } = read;
    const frame = writeQueryExecutionFrame(read, formatConsistency(options.consistency));
    const format = translateRowsIfRemote(
      context,
      found.datacenter,
      { ...frame, writeRow: writeQueryInstance },
      translateInstanceAddresses,
    );
    const instances = selectListRows({ value: found, more }, (page) => page.instances);
    return respondWithList(context, instances, format, headers);
  }, call.query.has("cached"));
}

/** Returns a prepared query as it would be executed. */
function explainPreparedQuery(call: HttpApiRequest, context: RouteContext): Promise<RouteResponse> {
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  parseLimit(call);
  return runPreparedQueryRead(async () => {
    const { value, meta } = await readFromBackend(call, context, "Query.Resolve", {
      idOrName: getQueryIdOrName(call, "/explain"),
      connect: false,
      explain: true,
      options,
    });
    return jsonResponse(
      writeQueryExplanation(value.query, meta, formatConsistency(options.consistency)),
      buildConsistencyHeaders(meta, options.consistency),
    );
  });
}

/** Runs a prepared query read. An unknown query results in a 404 without read metadata headers. */
function runPreparedQueryRead(
  read: () => Promise<RouteResponse>,
  throughCache = false,
): Promise<RouteResponse> {
  return withReadErrorHeaders(async () => {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
      // Match Consul, which responds with 500 instead of 404 if the read went through the agent's
      // cache.
      if (throughCache) throw new KvorumError("internal", error.message, { cause: error });
      return textResponse(404, error.message);
    }
  });
}

function getQueryIdOrName(call: HttpApiRequest, part: string): string {
  return call.name.endsWith(part) ? call.name.slice(0, -part.length) : call.name;
}

function formatConsistency(consistency: ConsistencyMode): string {
  return consistency === "default" ? "leader" : consistency;
}

function parseLimit(call: HttpApiRequest): number {
  const text = call.query.get("limit");
  const limit = text === "" ? 0 : parseInteger(text);
  if (typeof limit === "string") throw new KvorumError("internal", `Bad limit: ${limit}`);
  return Math.max(0, limit);
}

function parseConnectParam(call: HttpApiRequest): boolean {
  const text = call.query.get("connect");
  const connect = text === "" ? false : parseBool(text);
  if (typeof connect === "string")
    throw new KvorumError("internal", `Error parsing 'connect' value: ${connect}`);
  return connect;
}

function getQuerySource(call: HttpApiRequest, context: RouteContext): QuerySource {
  const { datacenter, nodeName } = context.config;
  return { near: getNearParam(call, context), ip: getClientIp(call), agent: nodeName, datacenter };
}

/** Returns the client's IP address, preferring `X-Forwarded-For` to the socket's address. */
function getClientIp(call: HttpApiRequest): string {
  const forwarded = call.header("x-forwarded-for").split(",", 1)[0]?.trim() ?? "";
  if (/^[0-9a-fA-F.:]{2,45}$/.test(forwarded)) return forwarded;
  return (call.source.remoteAddress ?? "").replace(/^::ffff:/, "");
}
