import { type Engine, EngineFault, type Frame, FrameReader } from "../../../lib/docker-client/index.ts";
import { parseJsonTime } from "../../../lib/platform/index.ts";
import type { LogLine, TaskLogOptions } from "../../../model/index.ts";

const SPACE = 32;
const LINE_END = 10;

export interface ContainerLogs {
  readonly engine: Engine;
  /** Name or id. */
  readonly container: string;
  /** With a terminal both streams are one, and nothing frames them. */
  readonly hasTerminal: boolean;
  readonly wish: TaskLogOptions;
  readonly signal: AbortSignal;
}

/** What a container has written, as its engine kept it. */
export async function* containerLogs({ engine, container, hasTerminal, wish, signal }: ContainerLogs): AsyncGenerator<readonly LogLine[]> {
  const query = new URLSearchParams({
    ...{ timestamps: "1", stdout: wish.stdout ? "1" : "0", stderr: wish.stderr ? "1" : "0", follow: wish.follow ? "1" : "0" },
    tail: wish.tail < 0 ? "all" : String(wish.tail),
    ...(wish.sinceMs > 0 ? { since: String(wish.sinceMs / 1000) } : {}),
    ...(wish.untilMs > 0 ? { until: String(wish.untilMs / 1000) } : {}),
  });
  const stream = await engine.stream({ method: "GET", path: `/containers/${encodeURIComponent(container)}/logs?${query}`, signal }).catch((error: unknown) => {
    // There are no logs to lose: the container was never created (404), or its log driver stores
    // none that can be read back (501). Swarm is silent in the latter case too.
    if (error instanceof EngineFault && (error.status === 404 || error.status === 501)) return undefined;
    throw error;
  });
  if (stream === undefined) return;
  const reader = hasTerminal ? new TerminalReader() : new FrameReader();
  try {
    for await (const piece of stream as AsyncIterable<Buffer>) {
      const lines = reader.take(piece).map(lineOf);
      if (lines.length > 0) yield lines;
    }
  } finally {
    stream.destroy();
  }
}

/** The engine puts the time and a blank before each line. */
function lineOf({ stream, payload }: Frame): LogLine {
  const blank = payload.indexOf(SPACE);
  const end = payload.at(-1) === LINE_END ? payload.length - 1 : payload.length;
  return { stream: stream === 2 ? "stderr" : "stdout", at: parseJsonTime(payload.toString("latin1", 0, blank)) || 0, text: payload.subarray(blank + 1, end) };
}

/** A longer line is split. A task that draws a progress bar may never write a newline. */
const MAX_TERMINAL_LINE_BYTES = 1024 * 1024;
const MAX_TIMESTAMP_BYTES = 64;

/** Makes a frame of each line. */
class TerminalReader {
  #rest: Buffer = Buffer.alloc(0);

  take(piece: Buffer): readonly Frame[] {
    const all = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    const frames: Frame[] = [];
    let begin = 0;
    for (let end = all.indexOf(LINE_END); end >= 0; end = all.indexOf(LINE_END, begin)) {
      frames.push({ stream: 1, payload: all.subarray(begin, end + 1) });
      begin = end + 1;
    }
    this.#rest = all.subarray(begin);
    if (this.#rest.length > MAX_TERMINAL_LINE_BYTES) {
      frames.push({ stream: 1, payload: this.#rest });
      // The remainder becomes a line of its own, with the same timestamp.
      const timestampEnd = this.#rest.subarray(0, MAX_TIMESTAMP_BYTES).indexOf(SPACE) + 1;
      this.#rest = this.#rest.subarray(0, timestampEnd);
    }
    return frames;
  }
}
