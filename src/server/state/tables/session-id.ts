/** Returns Consul's error message if the session ID is not a UUID, or else `undefined`. */
export function validateSessionId(id: string): string | undefined {
  const problem = validateUuidFormat(id);
  return problem === undefined ? undefined : `failed session lookup: index error: ${problem}`;
}

/**
 * Returns the error message of Consul's UUID index if the string is not a UUID, or else
 * `undefined`.
 */
export function validateUuidFormat(id: string): string | undefined {
  if (id.length !== 36) return "UUID must be 36 characters";
  const hyphens = id.split("-").length - 1;
  if (hyphens > 4) return `UUID should have maximum of 4 "-"; got ${hyphens}`;
  if ((id.length - hyphens) % 2 !== 0) return "Input (without hyphens) must be even length";
  const bad = /[^0-9a-f-]/i.exec(id);
  return bad === null
    ? undefined
    : `Invalid UUID: encoding/hex: invalid byte: U+${(bad[0].codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")} '${bad[0]}'`;
}

/** Normalizes a session ID for case-insensitive lookup. */
export function normalizeSessionId(id: string): string {
  return id.toLowerCase();
}
