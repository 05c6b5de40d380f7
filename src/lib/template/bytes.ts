// A Go string holds any bytes. In a template's strings, a byte that is not part of UTF-8 text is the
// lone surrogate U+DC00 plus its value, as in Python's `surrogateescape`.

const ESCAPE_BASE = 0xdc00;
const ESCAPED_BYTES = /([\udc80-\udcff]+)/u;

/** Converts bytes to a template string. `toTemplateBytes` returns the same bytes. */
export function fromTemplateBytes(bytes: Buffer): string {
  const text = bytes.toString("utf8");
  // The decoder replaces invalid bytes with U+FFFD, which valid UTF-8 can also contain.
  if (!text.includes("\ufffd") || bytes.equals(Buffer.from(text))) return text;
  return bytes
    .toString("latin1")
    .replace(/[\x80-\xff]/g, (byte) => String.fromCharCode(ESCAPE_BASE + byte.charCodeAt(0)));
}

export function toTemplateBytes(text: string): Buffer {
  // Every second part consists of escaped bytes, of which Latin-1 keeps the low half.
  const parts = text.split(ESCAPED_BYTES);
  return Buffer.concat(parts.map((part, at) => Buffer.from(part, at % 2 ? "latin1" : "utf8")));
}
