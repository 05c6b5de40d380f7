import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type Logger, listenOnUnixSocket, Timer } from "../../../../../lib/platform/index.ts";
import { collectBytes } from "../../../../../lib/util/byte-collector.ts";
import { parseJson } from "../../../../../lib/util/encoding/json-parse.ts";
import { BadRequestError, getErrorMessage } from "../../../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject } from "../../../../../lib/util/json.ts";
import { getOwnEntry } from "../../../../../lib/util/objects.ts";

/** Maximum size of a plugin request. Real requests from the engine are only a few lines long. */
const MAX_REQUEST_BYTES = 1024 * 1024;
/** How long the engine's requests to the plugin have to finish when the agent stops. */
const PLUGIN_SHUTDOWN_GRACE_MS = 1_000;

/**
 * Handles the calls with which an engine registers the plugin. It makes them once, and after a
 * failure it refuses the plugin's networks until it restarts.
 */
export const HANDSHAKE_HANDLERS: Readonly<Record<string, () => JsonObject>> = {
  "Plugin.Activate": () => ({ Implements: ["NetworkDriver", "IpamDriver"] }),
  "NetworkDriver.GetCapabilities": () => ({ Scope: "local", ConnectivityScope: "global" }),
  "IpamDriver.GetCapabilities": () => ({ RequiresMACAddress: false, RequiresRequestReplay: false }),
  "IpamDriver.GetDefaultAddressSpaces": () => ({
    LocalDefaultAddressSpace: "kvorum-local",
    GlobalDefaultAddressSpace: "kvorum-global",
  }),
};

/** Plugin handlers by method name. If a handler rejects, the user sees the error message. */
export type PluginHandlers = Readonly<
  Record<string, (request: JsonObject) => JsonObject | Promise<JsonObject>>
>;

/**
 * Serves Docker plugin requests on a Unix socket. Rejects with code `unavailable` if it cannot
 * listen.
 */
export async function servePlugin(
  path: string,
  calls: PluginHandlers,
  logger: Logger,
): Promise<AsyncDisposable> {
  const server = createServer(
    { requireHostHeader: false, keepAliveTimeout: 0 },
    (request, response) => {
      void handle(request, response);
    },
  );
  const handle = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const name = (request.url ?? "").slice(1);
    const call = getOwnEntry(calls, name);
    const send = (status: number, body: JsonObject): void => {
      response
        .writeHead(status, { "Content-Type": "application/vnd.docker.plugins.v1.2+json" })
        .end(JSON.stringify(body));
    };
    if (call === undefined) return send(404, { Err: `Unknown plugin method: ${name}` });
    try {
      send(200, await call(await readJsonBody(request)));
    } catch (error) {
      logger.warn("Failed to handle a Docker plugin request", { call: name, error });
      send(200, buildPluginError(getErrorMessage(error)));
    }
  };
  await listenOnUnixSocket(server, path);
  return {
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        // An engine that hangs never finishes its request or closes its connection.
        const grace = new Timer(PLUGIN_SHUTDOWN_GRACE_MS, () => server.closeAllConnections());
        server.close(() => {
          grace[Symbol.dispose]();
          resolve();
        });
        server.closeIdleConnections();
      }),
  };
}

/**
 * Builds an error response. Docker reads `Err` from network drivers and `Error` from IPAM drivers.
 */
export function buildPluginError(message: string): JsonObject {
  return { Err: message, Error: message };
}

async function readJsonBody(request: IncomingMessage): Promise<JsonObject> {
  const bytes = await collectBytes(
    request,
    MAX_REQUEST_BYTES,
    () => new BadRequestError("The request is too large"),
  );
  const body = bytes.length === 0 ? {} : parseJson(bytes.toString("utf8"));
  if (!isJsonObject(body)) throw new BadRequestError("The request is not a JSON object");
  return body;
}
