/** `2026-11-20 10:48:30 +0000 UTC`, as Go prints a time. */
export function goTime(unixMs: number): string {
  return `${new Date(unixMs).toISOString().slice(0, 19).replace("T", " ")} +0000 UTC`;
}

/** `2026-11-20T10:48:30.12Z`, as Go writes a time in JSON: no zeros at the end of the fraction. */
export function goJsonTime(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.?0+Z$/, "Z");
}

/** Milliseconds since 1970 of a time in JSON, with or without fractions of a second; NaN for what is none. */
export function parseJsonTime(text: string): number {
  return Date.parse(text.replace(/(\.\d{3})\d+/, "$1"));
}

/** Milliseconds since 1970 of a time as RFC 3339 has it; `undefined` when it is none. */
export function parseTime(text: string): number | undefined {
  if (!/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.test(text)) return undefined;
  const at = Date.parse(text);
  return Number.isNaN(at) ? undefined : at;
}
