import { type Clock, type GrowingFiles, pause } from "../../../lib/platform/index.ts";
import type { LogLine, TaskLogOptions } from "../../../model/index.ts";
import { OUTPUT_LOOK_MS, OUTPUT_NOTE_MS, OUTPUT_POLL_MS } from "../limits.ts";
import { StreamFile } from "./stream-file.ts";

const LINE_END = 10;
/** In a task's folder: the file a program writes to, by the stream that it stands for. */
const FILES = { stdout: "output", stderr: "errors" } as const;
type Stream = keyof typeof FILES;
const STREAMS: readonly Stream[] = ["stdout", "stderr"];

export interface OutputOptions {
  readonly clock: Clock;
  readonly files: GrowingFiles;
  /** Of the task. */
  readonly folder: string;
}

/** What a process has written. The program writes to plain files, so that it needs nobody. All who keep or read them have to share this object. */
export class Output {
  readonly #with: OutputOptions;
  readonly #files: Readonly<Record<Stream, StreamFile>>;

  constructor(options: OutputOptions) {
    this.#with = options;
    const fileOf = (stream: Stream): StreamFile => new StreamFile(options, `${options.folder}/${FILES[stream]}`);
    this.#files = { stdout: fileOf("stdout"), stderr: fileOf("stderr") };
  }

  /** Notes times and keeps the files within bounds until the signal is given. */
  async keep(signal: AbortSignal): Promise<void> {
    const { clock } = this.#with;
    using changes = new Changes(this.#with);
    for (let isOver = false; ; ) {
      for (const stream of STREAMS) await this.#files[stream].note();
      if (isOver) return;
      await pause(clock, OUTPUT_NOTE_MS, signal);
      await changes.next(signal);
      isOver = signal.aborted; // once more: the last words count
    }
  }

  /** Its lines in the order of their times, some at a time; with `follow` also those to come, until `isOver` says that none will. */
  async *lines(wish: TaskLogOptions, { isOver, signal }: { isOver(): Promise<boolean>; readonly signal: AbortSignal }): AsyncGenerator<readonly LogLine[]> {
    using changes = new Changes(this.#with);
    const readers = STREAMS.filter((stream) => wish[stream]).map((stream) => new StreamReader(this.#with.clock, this.#files[stream], stream));
    const isWanted = ({ at }: LogLine): boolean => at >= wish.sinceMs && (wish.untilMs === 0 || at <= wish.untilMs);
    for (let first = true; !signal.aborted; first = false) {
      const over = !wish.follow || (await isOver());
      const read = await Promise.all(readers.map((reader) => reader.next({ toEnd: over })));
      const lines = merged(read).filter(isWanted);
      const shown = first && wish.tail >= 0 ? lines.slice(Math.max(0, lines.length - wish.tail)) : lines;
      if (shown.length > 0) yield shown;
      if (over) return;
      await changes.next(signal);
    }
  }
}

/** Lines of several streams by their times. Those of one stream stay in their order, also when the clock was set back in between. */
function merged(streams: readonly (readonly LogLine[])[]): readonly LogLine[] {
  const [one = [], other = []] = streams;
  if (other.length === 0) return one;
  const lines: LogLine[] = [];
  let next = 0;
  for (const line of one) {
    for (let early = other[next]; early !== undefined && early.at < line.at; early = other[++next]) lines.push(early);
    lines.push(line);
  }
  return lines.concat(other.slice(next));
}

/** Waits for a program to write. */
class Changes implements Disposable {
  readonly #clock: Clock;
  readonly #watching: Disposable | undefined;
  #fresh = false;
  #wake: () => void = () => undefined;

  constructor({ clock, files, folder }: OutputOptions) {
    this.#clock = clock;
    this.#watching = files.watch(folder, () => {
      this.#fresh = true;
      this.#wake();
    });
  }

  [Symbol.dispose](): void {
    this.#watching?.[Symbol.dispose]();
  }

  /** Resolves when something may have been written since the last time, or when the signal is given. */
  async next(signal: AbortSignal): Promise<void> {
    if (!this.#fresh) {
      const waiting = new AbortController();
      this.#wake = () => waiting.abort();
      signal.addEventListener("abort", this.#wake, { once: true });
      if (signal.aborted) waiting.abort();
      await pause(this.#clock, this.#watching === undefined ? OUTPUT_POLL_MS : OUTPUT_LOOK_MS, waiting.signal);
      signal.removeEventListener("abort", this.#wake);
    }
    this.#fresh = false;
  }
}

/** Reads one stream from where it has stopped. */
class StreamReader {
  readonly #clock: Clock;
  readonly #file: StreamFile;
  readonly #stream: Stream;
  /** Place of the next line; `undefined`: nothing has been read yet. */
  #next: number | undefined;

  constructor(clock: Clock, file: StreamFile, stream: Stream) {
    this.#clock = clock;
    this.#file = file;
    this.#stream = stream;
  }

  /** Lines that are new; `toEnd`: also what has no line end yet. */
  async next({ toEnd }: { readonly toEnd: boolean }): Promise<readonly LogLine[]> {
    const { from, bytes, notes } = await this.#file.read(this.#next);
    // What comes while somebody waits comes now.
    const times = this.#next === undefined ? notes : [{ from, at: this.#clock.wall() }];
    const lines: LogLine[] = [];
    let time = 0;
    let begin = 0;
    while (begin < bytes.length) {
      const found = bytes.indexOf(LINE_END, begin);
      if (found < 0 && !toEnd) break;
      const end = found < 0 ? bytes.length : found;
      while ((times[time + 1]?.from ?? Number.POSITIVE_INFINITY) <= from + begin) time++;
      lines.push({ stream: this.#stream, at: times[time]?.at ?? 0, text: bytes.subarray(begin, end) });
      begin = end + 1;
    }
    this.#next = from + Math.min(begin, bytes.length);
    return lines;
  }
}
