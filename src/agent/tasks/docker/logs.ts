import {
  DockerApiError,
  type DockerClient,
  DockerFrameReader,
  type DockerStreamFrame,
} from "../../../lib/docker-client/index.ts";
import { parseJsonTime } from "../../../lib/platform/index.ts";
import type { LogLine, TaskLogOptions } from "../../../model/workload/index.ts";

const SPACE = 32;
const LINE_END = 10;

export interface ContainerLogsOptions {
  readonly engine: DockerClient;
  /** Container name or ID. */
  readonly container: string;
  /** With a TTY, stdout and stderr are merged and the stream is not framed. */
  readonly hasTerminal: boolean;
  readonly logOptions: TaskLogOptions;
  readonly signal: AbortSignal;
}

/** Streams a container's logs from the engine. */
export async function* streamContainerLogs({
  engine,
  container,
  hasTerminal,
  logOptions: options,
  signal,
}: ContainerLogsOptions): AsyncGenerator<readonly LogLine[]> {
  const query = new URLSearchParams({
    ...{
      timestamps: "1",
      stdout: options.stdout ? "1" : "0",
      stderr: options.stderr ? "1" : "0",
      follow: options.follow ? "1" : "0",
    },
    tail: options.tail < 0 ? "all" : String(options.tail),
    ...(options.sinceMs > 0 ? { since: String(options.sinceMs / 1000) } : {}),
    ...(options.untilMs > 0 ? { until: String(options.untilMs / 1000) } : {}),
  });
  const stream = await engine
    .stream({
      method: "GET",
      path: `/containers/${encodeURIComponent(container)}/logs?${query}`,
      signal,
    })
    .catch((error: unknown) => {
      // Return no logs if the container was never created (404) or its log driver does not support
      // reading (501). Swarm also ignores the 501.
      if (error instanceof DockerApiError && (error.status === 404 || error.status === 501))
        return undefined;
      throw error;
    });
  if (stream === undefined) return;
  const reader = hasTerminal ? new TerminalReader() : new DockerFrameReader();
  try {
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      const lines = reader.take(chunk).map(parseLogLine);
      if (lines.length > 0) yield lines;
    }
  } finally {
    stream.destroy();
  }
}

/** Parses a log frame. The engine prefixes each line with a timestamp and a space. */
function parseLogLine({ stream, payload }: DockerStreamFrame): LogLine {
  const spaceAt = payload.indexOf(SPACE);
  const end = payload.at(-1) === LINE_END ? payload.length - 1 : payload.length;
  return {
    stream: stream === 2 ? "stderr" : "stdout",
    at: parseJsonTime(payload.toString("latin1", 0, spaceAt)) || 0,
    text: payload.subarray(spaceAt + 1, end),
  };
}

/**
 * Maximum length of a TTY log line. Longer lines are split, since a progress bar may never write a
 * newline.
 */
const MAX_TERMINAL_LINE_BYTES = 1024 * 1024;
const MAX_TIMESTAMP_BYTES = 64;

/** Splits an unframed TTY stream into one frame per line. */
class TerminalReader {
  #rest: Buffer = Buffer.alloc(0);

  take(chunk: Buffer): readonly DockerStreamFrame[] {
    const all = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const frames: DockerStreamFrame[] = [];
    let begin = 0;
    for (let end = all.indexOf(LINE_END); end >= 0; end = all.indexOf(LINE_END, begin)) {
      frames.push({ stream: 1, payload: all.subarray(begin, end + 1) });
      begin = end + 1;
    }
    this.#rest = all.subarray(begin);
    if (this.#rest.length > MAX_TERMINAL_LINE_BYTES) {
      frames.push({ stream: 1, payload: this.#rest });
      // Keep the timestamp prefix, so that the rest of the long line is emitted as a new line with
      // the same timestamp.
      const timestampEnd = this.#rest.subarray(0, MAX_TIMESTAMP_BYTES).indexOf(SPACE) + 1;
      this.#rest = this.#rest.subarray(0, timestampEnd);
    }
    return frames;
  }
}
