import type { UnixMs } from "../interfaces.ts";

/** Formats a time for HTTP headers: `Fri, 20 Nov 2026 11:37:33 GMT` (RFC 9110 §5.6.7). */
export function formatHttpDate(at: UnixMs): string {
  return new Date(at).toUTCString();
}

/** Returns the delay that a `Retry-After` header asks for, or 0 if it is absent or invalid. */
export function getRetryAfterMs(
  { "retry-after": value = "" }: { readonly "retry-after"?: string | undefined },
  now: UnixMs,
): number {
  const delayMs = /^\d+(\.\d+)?$/.test(value) ? Number(value) * 1000 : Date.parse(value) - now;
  return delayMs > 0 ? Math.ceil(delayMs) : 0;
}
