import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { FileError } from "../file-error.ts";

/**
 * Decodes a user's text file, which is UTF-8, or UTF-16 with a byte order mark. Returns the text
 * without the mark and with LF line endings. For any other encoding, throws `FileError` with `name`,
 * the line and the column.
 *
 * With `lossy`, invalid bytes become U+FFFD instead. It is for formats such as PEM, which ignore the
 * text around their ASCII data.
 */
export function decodeText(bytes: Uint8Array, name: string, { lossy = false } = {}): string {
  const decoded = legacyHookDecode(bytes);
  const text = decoded.replace(/\r\n?/g, "\n");
  // The decoder replaces invalid bytes with U+FFFD, which valid UTF-8 can also contain.
  const hasInvalidBytes = text.includes("\ufffd") && !Buffer.from(bytes).includes(decoded);
  const invalidAt = text.search(hasInvalidBytes && !lossy ? /[\0\ufffd]/ : /\0/);
  if (invalidAt === -1) return text;
  const guess = text.includes("\0")
    ? "UTF-32, or UTF-16 without a byte order mark"
    : "Latin-1 or a Windows code page";
  const position = formatLineAndColumn(text, invalidAt);
  throw new FileError(
    `${name} is not valid UTF-8 at ${position} (it may be ${guess}); save it as UTF-8`,
  );
}

/** Returns `line L, column C` for an offset into the text. Both count from 1. */
export function formatLineAndColumn(text: string, offset: number): string {
  const lines = text.slice(0, offset).split("\n");
  return `line ${lines.length}, column ${[...(lines.at(-1) ?? "")].length + 1}`;
}
