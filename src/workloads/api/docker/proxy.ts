import { type IncomingMessage, type ServerResponse, request as send } from "node:http";
import { pipeline } from "node:stream/promises";
import type { EngineAddress } from "../../../lib/docker-client/index.ts";
import { wrapError } from "../../../lib/util/errors.ts";
import { TOKEN_HEADER } from "./host-access.ts";

/**
 * Headers that are not forwarded to the engine: hop-by-hop headers, the ACL token header and
 * `Expect`. The agent has already handled `Expect`.
 */
const HOP_BY_HOP_HEADERS = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
  "expect",
  TOKEN_HEADER,
]);

/** A replaced body also needs a new `Content-Length`. */
const REPLACED_BODY_HEADERS = new Set([...HOP_BY_HOP_HEADERS, "content-length"]);

/**
 * Proxies a request to the engine, streaming both directions with backpressure. `body` replaces a
 * request body that was already read. Resolves when the response is complete or either side
 * disconnects. Rejects with code `unavailable` if the engine does not respond.
 */
export async function proxyToEngine(
  engine: EngineAddress,
  request: IncomingMessage,
  response: ServerResponse,
  body?: Buffer,
): Promise<void> {
  const chunked = request.headers["transfer-encoding"] !== undefined;
  const upstream = send({
    ...toEngineConnectOptions(engine),
    method: request.method ?? "GET",
    path: request.url ?? "/",
    // With `Connection: close`, the engine might close before the request is fully sent, and the
    // response would be lost.
    headers: [
      ...filterHeaders(
        request.rawHeaders,
        body === undefined ? HOP_BY_HOP_HEADERS : REPLACED_BODY_HEADERS,
      ),
      ...["Connection", "keep-alive"],
      ...(body !== undefined
        ? ["Content-Length", String(body.length)]
        : chunked
          ? ["Transfer-Encoding", "chunked"]
          : []),
    ],
    agent: false,
  });
  // This cleanup has no effect if the response is already complete.
  response.once("close", () => upstream.destroy());
  const upstreamResponse = new Promise<IncomingMessage>((resolve, reject) => {
    upstream.once("response", resolve);
    upstream.on("error", (error) =>
      reject(wrapError("unavailable", "Cannot reach the container engine of this node", error)),
    );
  });
  // The engine may respond before it has read the whole request body, in which case the rest need
  // not be sent.
  if (body === undefined) request.pipe(upstream);
  else upstream.end(body);
  const message = await upstreamResponse;
  response.writeHead(
    message.statusCode ?? 502,
    message.statusMessage,
    // Headers that the agent has set take precedence over the engine's.
    filterHeaders(
      message.rawHeaders,
      new Set([...HOP_BY_HOP_HEADERS, ...response.getHeaderNames()]),
    ),
  );
  response.flushHeaders();
  // Let the client see that the response is truncated.
  await pipeline(message, response).catch(() => response.destroy());
}

export function toEngineConnectOptions({
  socketPath,
  url,
}: EngineAddress):
  | { readonly socketPath: string }
  | { readonly host: string; readonly port: number } {
  if (socketPath !== undefined) return { socketPath };
  const { hostname, port } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || "80") };
}

/** Filters raw headers, which are alternating names and values. */
function filterHeaders(
  raw: readonly string[],
  without: ReadonlySet<string> = HOP_BY_HOP_HEADERS,
): string[] {
  return raw.filter((_, at) => !without.has((raw[at - (at % 2)] ?? "").toLowerCase()));
}
