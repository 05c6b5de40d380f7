import { utf8ToByteString } from "../../lib/util/byte-string.ts";

const PRINTABLE_ASCII = /^[ -~]*$/;
const CONTROL_CHARACTERS = /[^\t -~\x80-\uffff]/g;

/**
 * Encodes text as the value of a response header: UTF-8, with one character per byte. Control
 * characters become spaces, so that a value cannot end its header line.
 */
export function encodeHeaderValue(text: string): string {
  return PRINTABLE_ASCII.test(text)
    ? text
    : utf8ToByteString(text.replace(CONTROL_CHARACTERS, " "));
}

/** Formats alternating names and values as header lines, to be written as Latin-1. */
export function formatHeaderLines(headers: readonly string[]): string {
  let lines = "";
  for (let at = 0; at < headers.length; at += 2)
    lines += `${headers[at]}: ${encodeHeaderValue(headers[at + 1] ?? "")}\r\n`;
  return lines;
}
