import {
  type Clock,
  InterruptibleSleeper,
  type Job,
  type LogFileAccessor,
  sleepUnlessAborted,
  waitForTimeSlice,
} from "../../../../lib/platform/index.ts";
import type { LogLine, TaskLogOptions } from "../../../../model/workload/index.ts";
import {
  LOG_POLL_INTERVAL_MS,
  LOG_TIMESTAMP_INTERVAL_MS,
  LOG_WATCH_RESYNC_INTERVAL_MS,
} from "../limits.ts";
import { type LogFileChunk, RotatingStreamLog } from "./rotating-log.ts";

const LINE_END = 10;
/** A log file can hold millions of short lines, so only this many are parsed at once. */
const LINES_PER_BATCH = 1_000;
/** Log file names in a task's directory, by stream. */
const FILES = { stdout: "output", stderr: "errors" } as const;
type Stream = keyof typeof FILES;
const STREAMS: readonly Stream[] = ["stdout", "stderr"];

export interface ProcessLogManagerOptions {
  readonly clock: Clock;
  readonly files: LogFileAccessor;
  /** The task's directory. */
  readonly directory: string;
}

/**
 * Reads and rotates the log files of a process. The process writes directly to these files, so
 * logging does not depend on the agent. All readers and the rotation loop must share one instance
 * of this class.
 */
export class ProcessLogManager {
  readonly #options: ProcessLogManagerOptions;
  readonly #files: Readonly<Record<Stream, RotatingStreamLog>>;

  constructor(options: ProcessLogManagerOptions) {
    this.#options = options;
    const openStreamFile = (stream: Stream): RotatingStreamLog =>
      new RotatingStreamLog(options, `${options.directory}/${FILES[stream]}`);
    this.#files = { stdout: openStreamFile("stdout"), stderr: openStreamFile("stderr") };
  }

  /** Records timestamps and rotates the files until the signal aborts. Retries after a failure. */
  async maintain(job: Job, onError: (error: unknown) => void, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    using changes = new OutputWatcher(this.#options);
    const recordTimestamps = async (): Promise<void> => {
      for (const stream of STREAMS) await this.#files[stream].recordTimestamp();
    };
    for (let isOver = false; ; ) {
      await job.run(recordTimestamps).catch(onError);
      if (isOver) return;
      await sleepUnlessAborted(clock, LOG_TIMESTAMP_INTERVAL_MS, signal);
      await changes.next(signal);
      isOver = signal.aborted; // Run once more to capture the final output.
    }
  }

  /**
   * Yields batches of lines in timestamp order. With `follow`, continues until `isOver` returns
   * true.
   */
  async *lines(
    options: TaskLogOptions,
    { isOver, signal }: { isOver(): Promise<boolean>; readonly signal: AbortSignal },
  ): AsyncGenerator<readonly LogLine[]> {
    using changes = new OutputWatcher(this.#options);
    const readers = STREAMS.filter((stream) => options[stream]).map(
      (stream) => new StreamReader(this.#options.clock, this.#files[stream], stream),
    );
    const isWanted = ({ at }: LogLine): boolean =>
      at >= options.sinceMs && (options.untilMs === 0 || at <= options.untilMs);
    for (let first = true; !signal.aborted; first = false) {
      const over = !options.follow || (await isOver());
      const read = await Promise.all(readers.map((reader) => reader.next({ toEnd: over })));
      let toSkip = 0;
      if (first && options.tail >= 0) {
        toSkip = -options.tail;
        for await (const batch of this.#parse(read, signal))
          toSkip += batch.filter(isWanted).length;
      }
      for await (const batch of this.#parse(read, signal)) {
        const lines = batch.filter(isWanted);
        if (lines.length > Math.max(0, toSkip)) yield lines.slice(Math.max(0, toSkip));
        toSkip -= lines.length;
      }
      if (over) return;
      await changes.next(signal);
    }
  }

  /** Yields the merged lines of the chunks in batches, each in its own time slice. */
  async *#parse(
    chunks: readonly StreamChunk[],
    signal: AbortSignal,
  ): AsyncGenerator<readonly LogLine[]> {
    let batch: LogLine[] = [];
    for (const line of mergeByTime(chunks.map(splitLines))) {
      if (batch.push(line) < LINES_PER_BATCH) continue;
      await waitForTimeSlice(this.#options.clock, "task logs");
      if (signal.aborted) return;
      yield batch;
      batch = [];
    }
    yield batch;
  }
}

interface StreamChunk extends LogFileChunk {
  readonly stream: Stream;
}

function* splitLines({ stream, from, bytes, notes }: StreamChunk): Generator<LogLine, undefined> {
  let time = 0;
  for (let begin = 0; begin < bytes.length; ) {
    const found = bytes.indexOf(LINE_END, begin);
    const end = found < 0 ? bytes.length : found;
    while ((notes[time + 1]?.from ?? Number.POSITIVE_INFINITY) <= from + begin) time++;
    const line = { stream, at: notes[time]?.at ?? 0, text: bytes.subarray(begin, end) };
    yield found < 0 ? { ...line, isPartial: true } : line;
    begin = end + 1;
  }
}

/**
 * Merges two streams by timestamp. Each stream keeps its own order, even if the clock went
 * backwards.
 */
function* mergeByTime([one, other]: readonly Generator<LogLine, undefined>[]): Generator<LogLine> {
  let pending = other?.next().value;
  for (const line of one ?? []) {
    for (; pending !== undefined && pending.at < line.at; pending = other?.next().value)
      yield pending;
    yield line;
  }
  for (; pending !== undefined; pending = other?.next().value) yield pending;
}

/** Waits for changes to the log files. */
class OutputWatcher implements Disposable {
  readonly #sleeper: InterruptibleSleeper;
  readonly #watching: Disposable | undefined;

  constructor({ clock, files, directory }: ProcessLogManagerOptions) {
    this.#sleeper = new InterruptibleSleeper(clock);
    this.#watching = files.watch(directory, this.#sleeper.call);
  }

  [Symbol.dispose](): void {
    this.#watching?.[Symbol.dispose]();
  }

  /** Resolves when there may be new output since the last call, or when the signal aborts. */
  next(signal: AbortSignal): Promise<void> {
    const intervalMs =
      this.#watching === undefined ? LOG_POLL_INTERVAL_MS : LOG_WATCH_RESYNC_INTERVAL_MS;
    return this.#sleeper.sleep(intervalMs, signal);
  }
}

/** Reads one stream incrementally. */
class StreamReader {
  readonly #clock: Clock;
  readonly #file: RotatingStreamLog;
  readonly #stream: Stream;
  /** Offset of the next line, or `undefined` before the first read. */
  #next: number | undefined;

  constructor(clock: Clock, file: RotatingStreamLog, stream: Stream) {
    this.#clock = clock;
    this.#file = file;
    this.#stream = stream;
  }

  /** Returns the new lines. With `toEnd`, includes a final unterminated line. */
  async next({ toEnd }: { readonly toEnd: boolean }): Promise<StreamChunk> {
    const { from, bytes, notes } = await this.#file.read(this.#next);
    // While following, new output is stamped with the current time.
    const times = this.#next === undefined ? notes : [{ from, at: this.#clock.wall() }];
    const length = toEnd ? bytes.length : bytes.lastIndexOf(LINE_END) + 1;
    this.#next = from + length;
    return { stream: this.#stream, from, bytes: bytes.subarray(0, length), notes: times };
  }
}
