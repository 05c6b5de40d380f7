import { KvorumError } from "../../../lib/util/errors.ts";
import { createBadRequestError } from "../errors.ts";
import { MAX_RESUMABLE_WATCHES, MAX_WATCHES_PER_STREAM } from "../limits.ts";
import { parseUint } from "../numbers.ts";
import { QueryParams } from "../query.ts";
import type { HttpApiRequest } from "../request.ts";
import { resolveRequestTarget } from "../resolve.ts";
import { bytesResponse } from "../responses/route-response.ts";
import { type WatchSpec, WatchStream } from "../responses/watch-stream.ts";
import { queryParam, type Route } from "../route.ts";
import { RouteTable } from "../table.ts";

/**
 * Read endpoints that accept `index` but never block. They cannot be watched, because a stream
 * would miss their changes.
 */
const NON_BLOCKING_PATHS = [
  /^\/v1\/operator\//,
  /^\/v1\/query\/.*\/(execute|explain)$/,
  /^\/v1\/engine\/(?!(services|tasks|nodes)$)/,
];

let table: RouteTable | undefined;

/** Kvorum extension that multiplexes many blocking queries on one connection. */
export const watchRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/watch",
    description:
      "Watch many reads on one connection; sends a server-sent event with each initial result and each change",
    parameters: [
      queryParam(
        "on",
        "text",
        `A blocking read to watch, as a URL-encoded path relative to /v1/: \`kv/app/?recurse\`, \`health/service/web?passing\`. Can be repeated up to ${MAX_WATCHES_PER_STREAM} times. If it includes \`index\`, only newer results are sent`,
      ),
      queryParam("token", "text", "The ACL token for all reads"),
      {
        name: "Last-Event-ID",
        in: "header",
        kind: "text",
        description: `Resume after this event \`id\`. Only streams with up to ${MAX_RESUMABLE_WATCHES} reads have event IDs; in larger streams, set \`index\` on each read`,
      },
    ],
    responses: {
      200: "Events `change`; `refused` for a read that has ended; `retrying` and `resumed` around a temporary failure. Each has `Watch` (the read as requested), `Status`, `Index` and `Body`, and `Encoding` if the body is base64. `end` disconnects a slow client",
      400: "A parameter is invalid",
    },
    handle(call, context) {
      table ??= new RouteTable(context.routes.filter(isWatchable));
      return bytesResponse(
        "text/event-stream; charset=utf-8",
        new WatchStream(parseWatches(call, table), call, context),
        ["Cache-Control", "no-store", "X-Accel-Buffering", "no"],
      );
    },
  },
];

/**
 * Returns whether a route can be watched. The agent's local routes are excluded, because they are
 * authorized differently.
 */
function isWatchable({ method, path, parameters }: Route): boolean {
  return (
    method === "GET" &&
    !path.startsWith("/v1/agent/") &&
    !path.startsWith("/v1/event/") &&
    !path.startsWith("/v1/changes/") &&
    parameters.some(({ name }) => name === "index")
  );
}

function parseWatches(call: HttpApiRequest, reads: RouteTable): readonly WatchSpec[] {
  const names = call.query.all("on");
  if (names.length === 0)
    throw createBadRequestError("Missing 'on' parameter: specify a read to watch, such as on=kv/a");
  if (names.length > MAX_WATCHES_PER_STREAM)
    throw new KvorumError(
      "bad-request",
      `Cannot follow ${names.length} reads on one connection: at most ${MAX_WATCHES_PER_STREAM}`,
    );
  const last = call.header("last-event-id");
  const known = /^\d{1,15}(\.\d{1,15})*$/.test(last) ? last.split(".").map(Number) : [];
  return names.map((name, at) => {
    const url = `/v1/${name.replace(/^\/?(v1\/)?/, "")}`;
    const where = resolveRequestTarget(url, reads);
    const route = where.kind === "endpoint" ? where.endpoint.byMethod.get("GET") : undefined;
    const query = where.kind === "endpoint" ? QueryParams.parse(where.rawQuery) : undefined;
    if (
      where.kind !== "endpoint" ||
      route === undefined ||
      query === undefined ||
      NON_BLOCKING_PATHS.some((path) => path.test(where.path))
    )
      throw createBadRequestError(
        `Cannot follow "${name}": the endpoint does not support blocking queries`,
      );
    const index = query.has("index") ? parseUint(query.get("index")) : 0n;
    if (typeof index === "string")
      throw createBadRequestError(`Cannot follow "${name}": Invalid index`);
    return {
      name,
      url,
      where,
      route,
      index: (known.length === names.length ? known[at] : undefined) ?? Number(index),
    };
  });
}
