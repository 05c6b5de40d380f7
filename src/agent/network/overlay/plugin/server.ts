import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type Logger, listenAtPath } from "../../../../lib/platform/index.ts";
import { collectBytes } from "../../../../lib/util/byte-collector.ts";
import { BadRequestError, messageOf } from "../../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import { parseJson } from "../../../../lib/util/json-parse.ts";
import { MAX_REQUEST_BYTES } from "../limits.ts";

/** Answers of a plugin, by the name of the call. A rejection's message is what the user reads. */
export type Calls = Readonly<Record<string, (request: JsonObject) => JsonObject | Promise<JsonObject>>>;

/** Serves the calls of a container engine at a unix socket. Rejects with `unavailable`. */
export async function servePlugin(path: string, calls: Calls, logger: Logger): Promise<AsyncDisposable> {
  const server = createServer({ requireHostHeader: false, keepAliveTimeout: 0 }, (request, response) => {
    void answer(request, response);
  });
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const name = (request.url ?? "").slice(1);
    const call = Object.hasOwn(calls, name) ? calls[name] : undefined;
    const send = (status: number, body: JsonObject): void => {
      response.writeHead(status, { "Content-Type": "application/vnd.docker.plugins.v1.2+json" }).end(JSON.stringify(body));
    };
    if (call === undefined) return send(404, { Err: `${name} is not a call of this plugin` });
    try {
      send(200, await call(await bodyOf(request)));
    } catch (error) {
      logger.warn("Cannot do what the engine asks", { call: name, error: messageOf(error) });
      send(200, refusalOf(messageOf(error)));
    }
  };
  await listenAtPath(server, path);
  return {
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeIdleConnections();
      }),
  };
}

/** Network drivers have their refusals in the first member, address drivers in the second. */
export function refusalOf(why: string): JsonObject {
  return { Err: why, Error: why };
}

async function bodyOf(request: IncomingMessage): Promise<JsonObject> {
  const bytes = await collectBytes(request, MAX_REQUEST_BYTES, () => new BadRequestError("The request is too large"));
  const body = bytes.length === 0 ? {} : parseJson(bytes.toString("utf8"));
  if (!isJsonObject(body)) throw new BadRequestError("The request is not a JSON object");
  return body;
}
