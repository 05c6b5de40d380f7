import type { Server as HttpServer, ServerResponse } from "node:http";
import type { Server } from "node:net";
import { rejectUnknownFields, sleepUnlessAborted } from "../api/client/index.ts";
import { createTimeoutSignal, stopListening, Timer } from "../lib/platform/dial/index.ts";
import { BadRequestError } from "../lib/util/errors.ts";

export interface DrainOptions {
  /** How long to keep serving after the instance has left the catalog. Defaults to 2 seconds. */
  readonly delayMs?: number | undefined;
  /** How long open requests may then take. Defaults to 15 seconds. */
  readonly closeTimeoutMs?: number | undefined;
}

// The three phases together fit in the 30 s for which Kubernetes waits after SIGTERM.
const REMOVAL_TIMEOUT_MS = 10_000;
const DEFAULT_DELAY_MS = 2_000;
const DEFAULT_CLOSE_TIMEOUT_MS = 15_000;

/**
 * Runs `leaveCatalog`, waits for callers to notice, and closes the server. Returns false if
 * connections were still open at the timeout. Throws `BadRequestError` for an invalid argument.
 */
export async function drainServer(
  server: Server | undefined,
  options: DrainOptions,
  leaveCatalog: (deadline: AbortSignal) => Promise<void>,
): Promise<boolean> {
  rejectUnknownFields("drain", options, ["delayMs", "closeTimeoutMs"]);
  const { delayMs = DEFAULT_DELAY_MS, closeTimeoutMs = DEFAULT_CLOSE_TIMEOUT_MS } = options;
  if (!(delayMs >= 0 && closeTimeoutMs >= 0))
    throw new BadRequestError("delayMs and closeTimeoutMs must be numbers of milliseconds");
  if (server && typeof server.getConnections !== "function")
    throw new BadRequestError(
      "drain takes a Node server, such as the result of Express's app.listen() or Fastify's app.server",
    );
  const closer = server && (isHttpServer(server) ? new HttpServerCloser(server) : server);
  await leaveCatalog(createTimeoutSignal(REMOVAL_TIMEOUT_MS));
  await sleepUnlessAborted(delayMs);
  if (!closer) return true;
  return new Promise((resolve) => {
    const timer = new Timer(closeTimeoutMs, () => {
      if (isHttpServer(server)) server.closeAllConnections();
      resolve(false);
    });
    closer.close(() => {
      timer[Symbol.dispose]();
      resolve(true);
    });
  });
}

/** Reports whether a server is one of `node:http` or `node:https`. */
function isHttpServer(server: Server): server is HttpServer {
  return "closeAllConnections" in server;
}

/** Turns keep-alive off, and later closes the server without truncating new responses. */
class HttpServerCloser {
  readonly #server: HttpServer;
  #openResponses = 0;

  constructor(server: HttpServer) {
    this.#server = server;
    server.prependListener("request", (_request, response) => this.#track(response));
  }

  close(onClosed: () => void): void {
    stopListening(this.#server, onClosed);
    this.#closeIdleConnections();
  }

  #track(response: ServerResponse): void {
    // Closing an idle connection later would race with the caller's next request on it.
    response.setHeader("connection", "close");
    this.#openResponses++;
    response.once("close", () => {
      this.#openResponses--;
      this.#closeIdleConnections();
    });
  }

  #closeIdleConnections(): void {
    // Node counts a connection as idle while its response is still being flushed.
    if (!this.#server.listening && this.#openResponses === 0) this.#server.closeIdleConnections();
  }
}
