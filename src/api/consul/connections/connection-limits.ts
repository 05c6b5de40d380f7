import type { ServerOptions, ServerResponse } from "node:http";
import type { Clock } from "../../../lib/platform/index.ts";
import {
  FAST_PATH_MAX_HEADER_BYTES,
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

/** The limits on a request line and its headers. */
export interface HeadLimits {
  readonly maxBytes: number;
  readonly timeoutMs: number;
}

const orDefault = (value: number | undefined, fallback: number): number =>
  value !== undefined && value > 0 ? Math.ceil(value) : fallback;

export function getHeadLimits(limits: ConnectionLimits): HeadLimits {
  return {
    maxBytes: orDefault(limits.maxHeaderBytes, MAX_REQUEST_HEADER_BYTES),
    timeoutMs: Math.min(
      orDefault(limits.readTimeoutMs, REQUEST_TIMEOUT_MS),
      orDefault(limits.readHeaderTimeoutMs, READ_HEADER_TIMEOUT_MS),
    ),
  };
}

export function buildServerOptions(limits: ConnectionLimits): ServerOptions {
  const requestTimeout = orDefault(limits.readTimeoutMs, REQUEST_TIMEOUT_MS);
  const { maxBytes: maxHeaderSize, timeoutMs: headersTimeout } = getHeadLimits(limits);
  return {
    maxHeaderSize,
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
export function requiresNodeHttp(limits: ConnectionLimits): boolean {
  const { writeTimeoutMs = 0, idleTimeoutMs = 0 } = limits;
  return (
    getHeadLimits(limits).maxBytes < FAST_PATH_MAX_HEADER_BYTES ||
    writeTimeoutMs > 0 ||
    idleTimeoutMs > 0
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
