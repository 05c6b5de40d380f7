import type { ServerOptions, ServerResponse } from "node:http";
import type { Clock } from "../../../lib/platform/index.ts";
import {
  MAX_REQUEST_HEADER_BYTES,
  READ_HEADER_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS,
  TIMEOUT_CHECK_INTERVAL_MS,
} from "../limits.ts";

/** The limits of `http_config`. A value of 0 or less selects the default. */
export interface ConnectionLimits {
  readonly maxHeaderBytes?: number;
  readonly readHeaderTimeoutMs?: number;
  readonly readTimeoutMs?: number;
  readonly writeTimeoutMs?: number;
  readonly idleTimeoutMs?: number;
}

/**
 * Maximum size of a request on the fast path. The fast path serves only requests that arrive in a
 * single socket read.
 */
const MAX_FAST_PATH_REQUEST_BYTES = 64 * 1024;

const orDefault = (value: number | undefined, fallback: number): number =>
  value !== undefined && value > 0 ? Math.ceil(value) : fallback;

export function buildServerOptions(limits: ConnectionLimits): ServerOptions {
  const requestTimeout = orDefault(limits.readTimeoutMs, REQUEST_TIMEOUT_MS);
  const configuredMs = orDefault(limits.readHeaderTimeoutMs, READ_HEADER_TIMEOUT_MS);
  const headersTimeout = Math.min(requestTimeout, configuredMs);
  return {
    maxHeaderSize: orDefault(limits.maxHeaderBytes, MAX_REQUEST_HEADER_BYTES),
    // Middleware validates the `Host` header instead, so that the error message matches Go's.
    requireHostHeader: false,
    headersTimeout,
    requestTimeout,
    // By default, never close idle connections: the client may be unable to reconnect.
    keepAliveTimeout: orDefault(limits.idleTimeoutMs, 0),
    connectionsCheckingInterval: Math.min(TIMEOUT_CHECK_INTERVAL_MS, headersTimeout),
    noDelay: true,
  };
}

/**
 * Reports whether any configured limit can be enforced only by node:http. If so, the fast path must
 * be disabled.
 */
export function requiresNodeHttp({ maxHeaderBytes, ...timeouts }: ConnectionLimits): boolean {
  return (
    orDefault(maxHeaderBytes, MAX_REQUEST_HEADER_BYTES) < MAX_FAST_PATH_REQUEST_BYTES ||
    Object.values(timeouts).some((ms) => ms > 0)
  );
}

/** Closes the connection if the response is not complete within the write timeout. */
export function enforceWriteTimeout(
  response: ServerResponse,
  { writeTimeoutMs = 0 }: ConnectionLimits,
  clock: Clock,
): void {
  if (writeTimeoutMs <= 0) return;
  const timer = clock.after(writeTimeoutMs, () => response.destroy());
  response.once("close", () => timer[Symbol.dispose]());
}
