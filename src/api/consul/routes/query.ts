import { KvorumError } from "../../../lib/util/errors.ts";
import { quoteJson } from "../../../lib/util/json.ts";
import { decodePreparedQuery, writePreparedQuery } from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { CACHE_PARAMETERS } from "../cached.ts";
import { MethodNotAllowedError } from "../errors.ts";
import {
  buildConsistencyHeaders,
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readFromBackend,
  readListFromBackend,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { respondWithList } from "../responses/list-response.ts";
import { emptyResponse, jsonResponse, type RouteResponse } from "../responses/route-response.ts";
import { NO_BODY, pathParam, queryParam, type Route } from "../route.ts";
import { DECODE_ERROR_PREFIX } from "./catalog.ts";
import {
  executePreparedQuery,
  explainPreparedQuery,
  runPreparedQueryRead,
} from "./query-execution.ts";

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
    body: NO_BODY,
    responses: { 200: "A list of queries" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Query.List", { options });
        return respondWithList(
          context,
          read,
          { writeRow: writePreparedQuery },
          buildConsistencyHeaders(read.meta, options.consistency),
        );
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
      const id = await context.backend.call("Query.Create", {
        query,
        options: parseWriteOptions(call, context),
      });
      return jsonResponse(`{"ID":${quoteJson(id)}}`);
    },
  },
  {
    method: "GET",
    path: "/v1/query/*query",
    description: "Read a prepared query, or execute or explain it by id or name",
    parameters: [QUERY, LIMIT, CONNECT, NEAR, ...CACHE_PARAMETERS, ...READ_PARAMETERS],
    body: NO_BODY,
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
      await context.backend.call("Query.Update", {
        query,
        options: parseWriteOptions(call, context),
      });
      return emptyResponse(200);
    },
  },
  {
    method: "DELETE",
    path: "/v1/query/*query",
    description: "Delete a prepared query",
    parameters: [QUERY, ...WRITE_PARAMETERS],
    body: NO_BODY,
    responses: { 200: "The query was deleted", 500: "No such query" },
    async handle(call, context) {
      rejectSubresourceWrite(call);
      await context.backend.call("Query.Delete", {
        id: call.name,
        options: parseWriteOptions(call, context),
      });
      return emptyResponse(200);
    },
  },
  {
    method: "OPTIONS",
    path: "/v1/query/*query",
    description:
      "List the allowed methods; unlike other endpoints, the response body is an empty object",
    parameters: [QUERY],
    body: NO_BODY,
    responses: { 200: "{}" },
    handle: (call): RouteResponse =>
      jsonResponse("{}", ["Allow", `OPTIONS,${getAllowedMethods(call)}`]),
  },
  {
    method: "*",
    path: "/v1/query/*query",
    description: "Reject other methods; unlike other endpoints, the Allow header omits OPTIONS",
    parameters: [QUERY],
    body: NO_BODY,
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
