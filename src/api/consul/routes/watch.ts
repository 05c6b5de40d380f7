import { KvorumError } from "../../../lib/util/errors.ts";
import { bytesAnswer } from "../answer.ts";
import type { Call } from "../call.ts";
import { badRequest } from "../errors.ts";
import { RESUMED_WATCHES, STREAM_WATCHES_MAX } from "../limits.ts";
import { parseUint } from "../numbers.ts";
import { Query } from "../query.ts";
import { resolve } from "../resolve.ts";
import { asked, NO_BODY, type Route } from "../route.ts";
import { RouteTable } from "../table.ts";
import { type Watched, WatchStream } from "../watch-stream.ts";

/** Reads that accept `index` but never block, so a stream would miss their changes. */
const NON_BLOCKING_PATHS = [/^\/v1\/operator\//, /^\/v1\/query\/.*\/(execute|explain)$/, /^\/v1\/engine\/(?!(services|tasks|nodes)$)/];

let table: RouteTable | undefined;

/** Kvorum's own: what would be a connection for each blocking query, on one. */
export const watchRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/watch",
    about: "Follow many reads on one connection: an event (text/event-stream) with the answer of each at first and whenever it has changed",
    parameters: [
      asked(
        "on",
        "text",
        `A read that can wait for an index, as it stands behind /v1/, escaped: \`kv/app/?recurse\`, \`health/service/web?passing\`. May be given ${STREAM_WATCHES_MAX} times. With an \`index\` in it only what is newer is told`,
      ),
      asked("token", "text", "The token for all of them"),
      {
        name: "Last-Event-ID",
        in: "header",
        kind: "text",
        about: `The last \`id\` that came: goes on behind it. Events have one in streams of up to ${RESUMED_WATCHES} reads; for more, give each its \`index\``,
      },
    ],
    body: NO_BODY,
    answers: {
      200: "Events `change`; `refused` for a read that has ended; `retrying` and `resumed` around a temporary failure. Each has `Watch` (the read as requested), `Status`, `Index` and `Body`, and `Encoding` if the body is base64. `end` disconnects a slow client",
      400: "A parameter is at fault",
    },
    handle(call, context) {
      table ??= new RouteTable(context.routes.filter(isWatchable));
      return bytesAnswer("text/event-stream; charset=utf-8", new WatchStream(watchedBy(call, table), call, context), [
        "Cache-Control",
        "no-store",
        "X-Accel-Buffering",
        "no",
      ]);
    },
  },
];

/** What the agent answers by itself has rules of its own for access. */
function isWatchable({ method, path, parameters }: Route): boolean {
  return method === "GET" && !path.startsWith("/v1/agent/") && !path.startsWith("/v1/event/") && parameters.some(({ name }) => name === "index");
}

function watchedBy(call: Call, reads: RouteTable): readonly Watched[] {
  const names = call.query.all("on");
  if (names.length === 0) throw badRequest("Missing on: a read to follow, such as on=kv/a");
  if (names.length > STREAM_WATCHES_MAX)
    throw new KvorumError("bad-request", `Cannot follow ${names.length} reads on one connection: at most ${STREAM_WATCHES_MAX}`);
  const last = call.header("last-event-id");
  const known = /^\d{1,15}(\.\d{1,15})*$/.test(last) ? last.split(".").map(Number) : [];
  return names.map((name, at) => {
    const url = `/v1/${name.replace(/^\/?(v1\/)?/, "")}`;
    const where = resolve(url, reads);
    const route = where.kind === "endpoint" ? where.endpoint.byMethod.get("GET") : undefined;
    const query = where.kind === "endpoint" ? Query.parse(where.rawQuery) : undefined;
    if (where.kind !== "endpoint" || route === undefined || query === undefined || NON_BLOCKING_PATHS.some((path) => path.test(where.path)))
      throw badRequest(`Cannot follow "${name}": it is no read that can wait for an index`);
    const index = query.has("index") ? parseUint(query.get("index")) : 0n;
    if (typeof index === "string") throw badRequest(`Cannot follow "${name}": Invalid index`);
    return { name, url, where, route, index: (known.length === names.length ? known[at] : undefined) ?? Number(index) };
  });
}
