import type { UnixMs } from "../interfaces.ts";

/** Formats a time for HTTP headers: `Fri, 20 Nov 2026 11:37:33 GMT` (RFC 9110 §5.6.7). */
export function formatHttpDate(at: UnixMs): string {
  return new Date(at).toUTCString();
}

/** Parses a time in an HTTP header. Returns `NaN` if it is invalid. */
export function parseHttpDate(text: string): number {
  return Date.parse(text);
}
