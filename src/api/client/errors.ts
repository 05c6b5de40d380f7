import { codeOf, DialFault, dialFault, rootOf, tlsFault } from "../../lib/platform/dial/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Endpoint } from "./address.ts";

/** The agent answered, but not with what was asked for. The text is that of Consul's client. */
export class StatusError extends KvorumError {
  override readonly name = "StatusError";
  readonly status: number;
  readonly body: string;
  /** `missing`: the permission that the token did not have, as the agent names it. It becomes the `detail`. */
  constructor(status: number, body: string, missing = "") {
    super("internal", `Unexpected response code: ${status} (${body})`, { detail: missing });
    this.status = status;
    this.body = body;
  }
}

/** The agent could not be asked, or the connection broke before it had answered. */
export class TransportError extends KvorumError {
  override readonly name = "TransportError";
  constructor(message: string, options: { readonly cause: unknown }) {
    super("unavailable", message, options);
  }
}

/** Reports whether a request failed because no process listens at the agent's address. */
export function isConnectionRefused(error: unknown): boolean {
  return error instanceof TransportError && codeOf(rootOf(error)) === "ECONNREFUSED";
}

/** Puts a system error as Consul's client does, so that scripts that look for `connection refused` find it. */
export function transportError(
  error: unknown,
  { method, url, endpoint }: { readonly method: string; readonly url: string; readonly endpoint: Endpoint },
): TransportError {
  const verb = method.charAt(0) + method.slice(1).toLowerCase();
  return new TransportError(`${verb} ${JSON.stringify(url)}: ${reason(error, endpoint)}`, { cause: error });
}

function reason(error: unknown, endpoint: Endpoint): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === "TimeoutError" || (error.cause instanceof Error && error.cause.name === "TimeoutError")) return "context deadline exceeded";
  if (error.name === "AbortError") return "context canceled";
  if (error instanceof DialFault) return error.message;
  const code = codeOf(error);
  if (code === "ECONNRESET") return error.message === "socket hang up" ? "EOF" : "read: connection reset by peer";
  const refused = tlsFault(error); // by TLS 1.3 a certificate is refused after the handshake
  if (refused !== undefined) return refused;
  return endpoint.kind === "unix" ? dialFault(error, endpoint.path, "unix") : error.message;
}
