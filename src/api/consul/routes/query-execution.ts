import { KvorumError } from "../../../lib/util/errors.ts";
import {
  type ConsistencyMode,
  type QuerySource,
  writeQueryExecutionFrame,
  writeQueryExplanation,
  writeQueryInstance,
} from "../../../model/index.ts";
import { readThroughCache } from "../cached.ts";
import { parseBool, parseInteger } from "../numbers.ts";
import {
  buildConsistencyHeaders,
  parseReadOptions,
  readFromBackend,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { respondWithList, selectListRows } from "../responses/list-response.ts";
import { jsonResponse, type RouteResponse, textResponse } from "../responses/route-response.ts";
import type { RouteContext } from "../route.ts";
import { translateInstanceAddresses, translateRowsIfRemote } from "../translate-addresses.ts";
import { getNearParam } from "./catalog.ts";

/** Executes a prepared query. It never blocks, even if `index` is set. */
export function executePreparedQuery(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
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
export function explainPreparedQuery(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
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
export function runPreparedQueryRead(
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
