// Decodes user-written text files. Editors and shells may add a byte order mark, save as UTF-16 or
// use CRLF line endings. All of these variants decode to the same text as plain UTF-8.
import { FileError } from "../file-error.ts";

/**
 * Returns the text without a byte order mark and with LF line endings. Throws `FileError` with
 * the line and column if the bytes are neither UTF-8 nor UTF-16. `name` appears in that error.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = detectEncoding(bytes);
  if (encoding === "UTF-32") throw new FileError(`${name} is encoded as UTF-32; save it as UTF-8`);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll("\r\n", "\n");
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const valid = decodeValidPrefix(bytes, encoding);
    const hint = encoding === "UTF-8" ? " (it may be Latin-1 or a Windows code page)" : "";
    throw new FileError(
      `${name} is not valid ${encoding} at ${formatLineAndColumn(valid, valid.length)}${hint}; save it as UTF-8`,
      { cause: error },
    );
  }
}

/**
 * Decodes text like `decodeText`, but tolerates invalid UTF-8. Use this for formats such as PEM, in
 * which only ASCII characters are significant.
 */
export function decodeAsciiText(bytes: Uint8Array, name: string): string {
  return detectEncoding(bytes) === "UTF-8"
    ? new TextDecoder().decode(bytes)
    : decodeText(bytes, name);
}

/** Returns `line L, column C` for an offset into the text. Both count from 1. */
export function formatLineAndColumn(text: string, offset: number): string {
  const lines = text.slice(0, offset).split("\n");
  return `line ${lines.length}, column ${[...(lines.at(-1) ?? "")].length + 1}`;
}

function detectEncoding([first, second, third, fourth]: Uint8Array):
  | "UTF-8"
  | "UTF-16LE"
  | "UTF-16BE"
  | "UTF-32" {
  if ((first === 0 && second === 0) || (third === 0 && fourth === 0)) return "UTF-32";
  // Detect UTF-16 by its byte order mark, or by the zero byte in a leading ASCII character if there
  // is no mark.
  if ((first === 0xff && second === 0xfe) || second === 0) return "UTF-16LE";
  if ((first === 0xfe && second === 0xff) || first === 0) return "UTF-16BE";
  return "UTF-8";
}

/** Finds the longest valid prefix by bisection, since the decoder does not report a position. */
function decodeValidPrefix(bytes: Uint8Array, encoding: string): string {
  let [valid, invalid, text] = [0, bytes.length + 1, ""];
  while (invalid - valid > 1) {
    const middle = Math.floor((valid + invalid) / 2);
    try {
      text = new TextDecoder(encoding, { fatal: true }).decode(bytes.subarray(0, middle), {
        stream: true,
      });
      valid = middle;
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      invalid = middle;
    }
  }
  return text;
}
