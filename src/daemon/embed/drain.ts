import type { IncomingMessage, ServerResponse } from "node:http";
import type { Server } from "node:net";
import { sleepUnlessAborted, warnOfUnknownFields } from "../../api/client/index.ts";
import { createTimeoutSignal, Timer } from "../../lib/platform/dial/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";

export interface DrainOptions {
  /** How long to keep serving after the instance has left the catalog. Defaults to 2 seconds. */
  readonly delayMs?: number | undefined;
  /** How long open requests may then take. Defaults to 15 seconds. */
  readonly closeTimeoutMs?: number | undefined;
}

/** A server of `node:http`, `node:https`, `node:http2` or `node:net`. */
export type DrainableServer = Server & { closeAllConnections?(): void };

// The three phases together fit in the 30 s for which Kubernetes waits after SIGTERM.
const REMOVAL_TIMEOUT_MS = 10_000;
const DEFAULT_DELAY_MS = 2_000;
const DEFAULT_CLOSE_TIMEOUT_MS = 15_000;

/**
 * Runs `leaveCatalog`, waits for callers to notice, and closes the server. Returns false if
 * connections were still open at the timeout. Throws `BadRequestError` for an invalid argument.
 */
export async function drainServer(
  server: DrainableServer | undefined,
  options: DrainOptions,
  leaveCatalog: (deadline: AbortSignal) => Promise<void>,
): Promise<boolean> {
  warnOfUnknownFields("drain", options, ["delayMs", "closeTimeoutMs"]);
  const { delayMs = DEFAULT_DELAY_MS, closeTimeoutMs = DEFAULT_CLOSE_TIMEOUT_MS } = options;
  if (!(delayMs >= 0 && closeTimeoutMs >= 0))
    throw new BadRequestError("delayMs and closeTimeoutMs must be numbers of milliseconds");
  if (server && typeof server.getConnections !== "function")
    throw new BadRequestError(
      "drain takes a Node server, such as the result of Express's app.listen() or Fastify's app.server",
    );
  // Closing an idle connection later would race with the caller's next request on it.
  if (server?.closeAllConnections) server.prependListener("request", disableKeepAlive);
  await leaveCatalog(createTimeoutSignal(REMOVAL_TIMEOUT_MS));
  await sleepUnlessAborted(delayMs);
  return server ? closeServer(server, closeTimeoutMs) : true;
}

function disableKeepAlive(request: IncomingMessage, response: ServerResponse): void {
  if (request.httpVersionMajor === 1) response.setHeader("connection", "close");
}

function closeServer(server: DrainableServer, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = new Timer(timeoutMs, () => {
      server.closeAllConnections?.();
      resolve(false);
    });
    server.close(() => {
      timer[Symbol.dispose]();
      resolve(true);
    });
  });
}
