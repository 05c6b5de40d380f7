/** Matches the end of a request head. RFC 9112 §2.2 allows a bare LF as a line terminator. */
const HEAD_END = /\r?\n\r?\n/;
const NONSTANDARD_HEAD = /(?<!\r)\n|\n[ \t]|^content-length:[\s\S]*^content-length:/im;

/** Matches a valid prefix of a request. Anything else is rejected immediately. */
const REQUEST_PREFIX = /^[\r\n]*[!-~]+(?: [^\r\n]*(?:$|HTTP\/\d\.\d+\r?(?:\n|$))|$)/;

/**
 * Rewrites a request head that Go accepts but node:http does not: bare LFs, folded headers or a
 * repeated `Content-Length`. A rewritten request gets `Connection: close`, because a proxy may
 * disagree about where it ends. Returns `undefined` if the head is incomplete.
 */
export function normalizeRequestHeaders(bytes: Buffer, maxBytes: number): Buffer | undefined {
  const text = bytes.toString("latin1", 0, maxBytes);
  const end = HEAD_END.exec(text);
  if (end === null) return text.length < maxBytes && REQUEST_PREFIX.test(text) ? undefined : bytes;
  const head = text.slice(0, end.index);
  if (end[0] === "\r\n\r\n" && !NONSTANDARD_HEAD.test(head)) return bytes;
  const [line = "", ...lines] = unfoldHeaders(head.split(/\r?\n/));
  const headers = lines.filter(
    (each, at) =>
      !/^connection:/i.test(each) &&
      !(/^content-length:/i.test(each) && isDuplicateLine(lines, at)),
  );
  const plain = [line, ...headers, "Connection: close", "", ""].join("\r\n");
  return Buffer.concat([Buffer.from(plain, "latin1"), bytes.subarray(end.index + end[0].length)]);
}

/**
 * Joins folded header lines with a space (RFC 9112 §5.2). The first header cannot be a
 * continuation.
 */
function unfoldHeaders(lines: readonly string[]): readonly string[] {
  const whole: string[] = [];
  for (const line of lines) {
    if (/^[ \t]/.test(line) && whole.length > 1) whole.push(`${whole.pop()} ${line.trim()}`);
    else whole.push(line);
  }
  return whole;
}

/**
 * Returns whether a header line repeats an earlier one. `Content-Length` headers with different
 * values do not count as duplicates, so node:http still rejects such a request.
 */
function isDuplicateLine(lines: readonly string[], at: number): boolean {
  const bare = (line = ""): string => line.toLowerCase().replaceAll(/[ \t]/g, "");
  return lines.slice(0, at).some((line) => bare(line) === bare(lines[at]));
}
