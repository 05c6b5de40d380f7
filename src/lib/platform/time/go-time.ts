/** Formats a time as Go prints it: `2026-11-20 10:48:30 +0000 UTC`. */
export function formatGoTime(unixMs: number): string {
  return `${new Date(unixMs).toISOString().slice(0, 19).replace("T", " ")} +0000 UTC`;
}

/** Formats a time as Go does in JSON, without trailing zeros: `2026-11-20T10:48:30.12Z`. */
export function formatGoJsonTime(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.?0+Z$/, "Z");
}

/** Formats a time with a fixed width, as in logs: `2026-11-20T10:48:30.120000000Z`. */
export function formatFixedWidthNanoTime(unixMs: number): string {
  return new Date(unixMs).toISOString().replace("Z", "000000Z");
}

/**
 * Parses a JSON timestamp with optional fractional seconds. Returns Unix milliseconds, or NaN if it
 * is invalid.
 */
export function parseJsonTime(text: string): number {
  return Date.parse(text.replace(/(\.\d{3})\d+/, "$1"));
}

/** Parses an RFC 3339 timestamp. Returns Unix milliseconds, or `undefined` if it is invalid. */
export function parseRfc3339Time(text: string): number | undefined {
  if (!/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.test(text)) return undefined;
  const at = Date.parse(text);
  return Number.isNaN(at) ? undefined : at;
}

/** Parses `YYYY-MM-DDTHH:MM:SS` in the local time zone. Returns Unix milliseconds, or NaN. */
export function parseLocalTime(text: string): number {
  return Date.parse(text);
}
