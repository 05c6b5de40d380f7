/** Truncates TTL check output to `maxBytes` and appends a truncation notice in Consul's format. */
export function truncateCheckOutput(text: string, maxBytes: number): string {
  const bytes = Buffer.byteLength(text);
  if (bytes <= maxBytes) return text;
  return `${decodeTruncatedUtf8(Buffer.from(text).subarray(0, maxBytes))} ... (captured ${maxBytes} of ${bytes} bytes)`;
}

/**
 * Decodes UTF-8 that may end in the middle of a character. As in Go, each byte of the partial
 * character becomes U+FFFD.
 */
function decodeTruncatedUtf8(bytes: Buffer): string {
  let whole = bytes.length;
  while (whole > 0 && isContinuation(bytes[whole - 1] ?? 0)) whole--;
  const leadByte = bytes[whole - 1] ?? 0;
  const rest = bytes.length - whole;
  const wanted = leadByte >= 0xf0 ? 3 : leadByte >= 0xe0 ? 2 : leadByte >= 0xc0 ? 1 : 0;
  if (rest >= wanted) return bytes.toString("utf8");
  return bytes.subarray(0, whole - 1).toString("utf8") + "\uFFFD".repeat(rest + 1);
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}
