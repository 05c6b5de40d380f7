/**
 * Size of a frame header in Docker's attach stream: stream type (1 byte), padding (3) and length
 * (4).
 */
const HEADER_BYTES = 8;
/** A line with `timestamps=1&details=1`: the time, the labels of its task, and the text. */
const LINE_PATTERN = /^(\S+Z) \S*com\.docker\.swarm\.task\.id=(\w+)\S* (.*)$/s;

export interface LogLine {
  /** An RFC 3339 time. Empty for a message from the agent, such as a warning about missing logs. */
  readonly time: string;
  readonly taskId: string;
  readonly text: string;
}

/** Parses a log response and merges the tasks' lines by time. The agent's messages come last. */
export function parseLogLines(bytes: Uint8Array): readonly LogLine[] {
  const lines = decodeLogStream(bytes)
    .split(/\r?\n/)
    .filter((line) => line !== "")
    .map((line) => {
      const [, time = "", taskId = "", text = line] = LINE_PATTERN.exec(line) ?? [];
      return { time, taskId, text };
    });
  const timed = lines.filter(({ time }) => time !== "");
  timed.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  return [...timed, ...lines.filter(({ time }) => time === "")];
}

/**
 * Decodes Docker's multiplexed log stream to text. Unframed output, as from a TTY, is decoded as
 * is.
 */
function decodeLogStream(bytes: Uint8Array): string {
  const decoder = new TextDecoder();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const isFrame =
      at + HEADER_BYTES <= bytes.length &&
      (bytes[at] ?? 9) <= 3 &&
      bytes[at + 1] === 0 &&
      bytes[at + 2] === 0 &&
      bytes[at + 3] === 0;
    if (!isFrame) return text + decoder.decode(bytes.subarray(at));
    const end = at + HEADER_BYTES + view.getUint32(at + 4);
    text += decoder.decode(bytes.subarray(at + HEADER_BYTES, end), { stream: true });
    at = end;
  }
  return text;
}
