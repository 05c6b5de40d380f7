const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i;

export function isUuid(text: string): boolean {
  return UUID.test(text);
}

/** Formats the first 16 bytes as a UUID, without setting version bits. */
export function formatUuid(bytes: Uint8Array): string {
  const hex = Buffer.from(bytes).toString("hex", 0, 16);
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Returns a UUID in lower case, the form in which UUIDs are compared. Other text is unchanged. */
export function normalizeUuid(text: string): string {
  return isUuid(text) ? text.toLowerCase() : text;
}

export function isSameUuid(a: string, b: string): boolean {
  return a === b || normalizeUuid(a) === normalizeUuid(b);
}
