import { type IncomingMessage, type ServerResponse, request as send } from "node:http";
import { pipeline } from "node:stream/promises";
import type { EngineAddress } from "../../lib/docker-client/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { TOKEN_HEADER } from "./host-access.ts";

/** Headers that belong to one connection, not to the message. `Expect` has been met when the request comes here. The access token is nothing to the engine. */
const OF_THE_CONNECTION = new Set(["connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade", "expect", TOKEN_HEADER]);

/** With a body of ours, its length is ours too. */
const OF_THE_BODY = new Set([...OF_THE_CONNECTION, "content-length"]);

/**
 * Hands a request on to an engine, and its answer back, both as they come: what one side does not read, the other does not send. Resolves when the answer is
 * out or somebody has gone. `body`: in place of the request's, where that has been read already. Rejects with `unavailable` when the engine gave no answer.
 */
export async function pass(engine: EngineAddress, request: IncomingMessage, response: ServerResponse, body?: Buffer): Promise<void> {
  const chunked = request.headers["transfer-encoding"] !== undefined;
  const onward = send({
    ...placeOf(engine),
    method: request.method ?? "GET",
    path: request.url ?? "/",
    // an engine that were told to close might do so before the end of the request is out, and its answer would be lost
    headers: [
      ...messageHeaders(request.rawHeaders, body === undefined ? OF_THE_CONNECTION : OF_THE_BODY),
      ...["Connection", "keep-alive"],
      ...(body !== undefined ? ["Content-Length", String(body.length)] : chunked ? ["Transfer-Encoding", "chunked"] : []),
    ],
    agent: false,
  });
  response.once("close", () => onward.destroy()); // after the whole answer this changes nothing
  const answered = new Promise<IncomingMessage>((resolve, reject) => {
    onward.once("response", resolve);
    onward.on("error", (error) =>
      reject(new KvorumError("unavailable", `Cannot reach the container engine of this node: ${messageOf(error)}`, { cause: error })),
    );
  });
  // the engine may answer before it has read everything: then the rest is of no interest
  if (body === undefined) request.pipe(onward);
  else onward.end(body);
  const message = await answered;
  response.writeHead(message.statusCode ?? 502, message.statusMessage, messageHeaders(message.rawHeaders));
  response.flushHeaders();
  await pipeline(message, response).catch(() => response.destroy()); // a cut answer is seen as one
}

export function placeOf({ socketPath, url }: EngineAddress): { readonly socketPath: string } | { readonly host: string; readonly port: number } {
  if (socketPath !== undefined) return { socketPath };
  const { hostname, port } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || "80") };
}

/** Names and values in turn, as they were written. */
function messageHeaders(raw: readonly string[], without: ReadonlySet<string> = OF_THE_CONNECTION): string[] {
  return raw.filter((_, at) => !without.has((raw[at - (at % 2)] ?? "").toLowerCase()));
}
