import { MAX_HEAD_BYTES } from "./limits.ts";

/** Where a head ends. RFC 9112 §2.2: a line feed alone may end a line too. */
const HEAD_END = /\r?\n\r?\n/;
const ODD = /(?<!\r)\n|\n[ \t]|^content-length:[\s\S]*^content-length:/im;

/** How a request begins, as far as it goes: what does not is refused at once. */
const BEGUN = /^[\r\n]*[!-~]+(?: [^\r\n]*(?:$|HTTP\/\d\.\d+\r?(?:\n|$))|$)/;

/**
 * A request as node:http takes it, when Go's server takes it too: lines that end in a line feed alone, headers folded over several lines, the same length given
 * twice. Its connection ends with the answer then, since what follows would not come by here. `undefined`: the head is not all there yet.
 */
export function withPlainHead(bytes: Buffer): Buffer | undefined {
  const text = bytes.toString("latin1", 0, MAX_HEAD_BYTES);
  const end = HEAD_END.exec(text);
  if (end === null) return text.length < MAX_HEAD_BYTES && BEGUN.test(text) ? undefined : bytes;
  const head = text.slice(0, end.index);
  if (end[0] === "\r\n\r\n" && !ODD.test(head)) return bytes;
  const [line = "", ...lines] = unfolded(head.split(/\r?\n/));
  const headers = lines.filter((each, at) => !/^connection:/i.test(each) && !(/^content-length:/i.test(each) && isSaidBefore(lines, at)));
  const plain = [line, ...headers, "Connection: close", "", ""].join("\r\n");
  return Buffer.concat([Buffer.from(plain, "latin1"), bytes.subarray(end.index + end[0].length)]);
}

/** Puts a blank where a header goes on in the next line (RFC 9112 §5.2). The first header cannot go on from anything. */
function unfolded(lines: readonly string[]): readonly string[] {
  const whole: string[] = [];
  for (const line of lines) {
    if (/^[ \t]/.test(line) && whole.length > 1) whole.push(`${whole.pop()} ${line.trim()}`);
    else whole.push(line);
  }
  return whole;
}

/** Lengths that differ stay: nobody can tell which one is true. */
function isSaidBefore(lines: readonly string[], at: number): boolean {
  const bare = (line = ""): string => line.toLowerCase().replaceAll(/[ \t]/g, "");
  return lines.slice(0, at).some((line) => bare(line) === bare(lines[at]));
}
