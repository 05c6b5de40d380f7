import type { Clock, LogFileAccessor } from "../../../../lib/platform/index.ts";
import { SerialQueue } from "../../../../lib/util/async/serial-queue.ts";
import { MAX_TIMESTAMPS_PER_LOG_FILE, PROCESS_LOG_MAX_BYTES } from "../limits.ts";

/** A file can far outgrow its limit before the next rotation, which drops the excess anyway. */
const MAX_READ_BYTES = 4 * PROCESS_LOG_MAX_BYTES;

/** Records that the bytes from offset `from` were written at time `at`. */
export interface LogTimestampIndexEntry {
  readonly from: number;
  readonly at: number;
}

export interface LogFileChunk {
  /** Offset of the first byte. */
  readonly from: number;
  readonly bytes: Buffer;
  readonly notes: readonly LogTimestampIndexEntry[];
}

/**
 * The log of one output stream: the current file, one rotated file, and a timestamp index for each.
 * Offset 0 is the start of the file that was current when this object was created, so offsets stay
 * valid across rotations.
 */
export class RotatingStreamLog {
  readonly #clock: Clock;
  readonly #files: LogFileAccessor;
  readonly #path: string;
  /** Serializes reads and rotation. Each reader queues at most one read. */
  readonly #queue = new SerialQueue(Number.POSITIVE_INFINITY);
  /** Offset at which the current file starts. */
  #begin = 0;
  /**
   * The state of the current file's timestamp index: the number of bytes covered and the number of
   * entries. `undefined` until the index is loaded from disk.
   */
  #indexed: { readonly size: number; readonly notes: number } | undefined;

  constructor(
    { clock, files }: { readonly clock: Clock; readonly files: LogFileAccessor },
    path: string,
  ) {
    this.#clock = clock;
    this.#files = files;
    this.#path = path;
  }

  /** Timestamps new output and rotates the file if needed. */
  recordTimestamp(): Promise<void> {
    return this.#queue.run(async () => {
      this.#indexed ??= await this.#loadIndexState();
      const { size: before, notes } = this.#indexed;
      const size = await this.#files.size(this.#path);
      // Check the size even if the file has not grown, because it may have exceeded the limit while
      // the agent was not monitoring it.
      if (size === before && size <= PROCESS_LOG_MAX_BYTES) return;
      // A program can truncate its log, for example with `> /dev/stdout` in a shell.
      const from = size < before ? 0 : before;
      await this.#files.append(timestampsPath(this.#path), `${from} ${this.#clock.wall()}\n`);
      this.#indexed =
        size <= PROCESS_LOG_MAX_BYTES && notes < MAX_TIMESTAMPS_PER_LOG_FILE
          ? { size, notes: notes + 1 }
          : await this.#rotate(size);
    });
  }

  /**
   * Reads the retained output from an offset, or all of it by default. If that offset was rotated
   * out, starts at the first retained line.
   */
  read(position = Number.NEGATIVE_INFINITY): Promise<LogFileChunk> {
    return this.#queue.run(async () => {
      const older = rotatedPath(this.#path);
      const current = await this.#readPart(this.#path, this.#begin, position);
      if (position >= this.#begin || current.from > this.#begin) return current;
      const before = await this.#readPart(
        older,
        this.#begin - (await this.#files.size(older)),
        position,
      );
      return {
        from: before.from,
        bytes: Buffer.concat([before.bytes, current.bytes]),
        notes: before.notes.concat(current.notes),
      };
    });
  }

  async #loadIndexState(): Promise<{ readonly size: number; readonly notes: number }> {
    const notes = await this.#readTimestamps(this.#path);
    return {
      size: notes.length === 0 ? 0 : await this.#files.size(this.#path),
      notes: notes.length,
    };
  }

  async #rotate(size: number): Promise<{ readonly size: number; readonly notes: number }> {
    const notes = await this.#readTimestamps(this.#path);
    const { from, to } = await this.#files.moveBeginning(
      this.#path,
      rotatedPath(this.#path),
      PROCESS_LOG_MAX_BYTES,
    );
    const rest = sliceTimestamps(notes, to, Number.POSITIVE_INFINITY);
    await this.#files.replace(
      timestampsPath(rotatedPath(this.#path)),
      formatTimestamps(sliceTimestamps(notes, from, to)),
    );
    await this.#files.replace(timestampsPath(this.#path), formatTimestamps(rest));
    this.#begin += to;
    return { size: Math.max(0, size - to), notes: rest.length };
  }

  /** Reads from the log offset `position`. `begin` is the log offset of the file's first byte. */
  async #readPart(path: string, begin: number, position: number): Promise<LogFileChunk> {
    const from = Math.max(0, position - begin);
    const size = await this.#files.size(path);
    // The program may have truncated the file.
    const wanted = from > size ? 0 : from;
    const start = Math.max(wanted, size - MAX_READ_BYTES);
    const bytes = await this.#files.read(path, start);
    const cut = start === wanted ? 0 : bytes.indexOf("\n") + 1;
    const notes = (await this.#readTimestamps(path)).map(({ from: offset, at }) => ({
      from: begin + offset,
      at,
    }));
    return { from: begin + start + cut, bytes: bytes.subarray(cut), notes };
  }

  async #readTimestamps(path: string): Promise<readonly LogTimestampIndexEntry[]> {
    const lines = (await this.#files.read(timestampsPath(path), 0))
      .toString("latin1")
      .split("\n")
      .slice(0, -1);
    return lines
      .map((line) => line.split(" "))
      .map(([from, at]) => ({ from: Number(from), at: Number(at) }));
  }
}

/** Returns the timestamps for a byte range, relative to its start. */
function sliceTimestamps(
  notes: readonly LogTimestampIndexEntry[],
  begin: number,
  end: number,
): readonly LogTimestampIndexEntry[] {
  return notes
    .filter(({ from }, at) => from < end && (notes[at + 1]?.from ?? end) > begin)
    .map(({ from, at }) => ({ from: Math.max(0, from - begin), at }));
}

function formatTimestamps(notes: readonly LogTimestampIndexEntry[]): string {
  return notes.map(({ from, at }) => `${from} ${at}\n`).join("");
}

function timestampsPath(path: string): string {
  return `${path}.times`;
}

function rotatedPath(path: string): string {
  return `${path}.1`;
}
