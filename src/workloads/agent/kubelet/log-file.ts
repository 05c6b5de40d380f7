import { appendFile, open, rename } from "node:fs/promises";
import {
  type Clock,
  formatFixedWidthNanoTime,
  parseJsonTime,
  runPageStep,
} from "../../../lib/platform/index.ts";
import type { LogLine } from "../../../model/workload/index.ts";
import { LOG_TAIL_BYTES, MAX_LOG_FILE_BYTES } from "./limits.ts";

/** Only root and its group may read logs, as with the kubelet. */
const FILE_MODE = 0o640;
const NEWLINE = Buffer.from("\n");
/** Docker Engine splits a longer line into parts of exactly this size and a shorter last part. */
const PARTIAL_LINE_BYTES = 16 * 1024;
/** The suffix of a rotated file. Collectors read only the files whose name ends with `.log`. */
export const ROTATED_SUFFIX = ".1";

/** The time of a file's last line, and the number of lines that have this time. */
interface Position {
  at: number;
  count: number;
}

/** The log file of one run of a container, in the format of the Container Runtime Interface. */
export class CriLogFile {
  readonly #path: string;
  readonly #clock: Clock;
  #bytes: number;
  readonly #end: Position;

  private constructor(path: string, clock: Clock, bytes: number, end: Position) {
    this.#path = path;
    this.#clock = clock;
    this.#bytes = bytes;
    this.#end = end;
  }

  /** Opens or creates the file. */
  static async open(path: string, clock: Clock): Promise<CriLogFile> {
    await using file = await open(path, "a+", FILE_MODE);
    const { size } = await file.stat();
    const start = Math.max(0, size - LOG_TAIL_BYTES);
    const { buffer } = await file.read({ buffer: Buffer.alloc(size - start), position: start });
    const times = buffer.toString("latin1").match(/^\S+(?= std(?:out|err) [FP] )/gm) ?? [];
    const last = times.at(-1);
    const end = {
      at: parseJsonTime(last ?? "") || 0,
      count: times.filter((time) => time === last).length,
    };
    return new CriLogFile(path, clock, size, end);
  }

  /** Appends the lines that the file does not have yet, until `read` has no more. */
  async copy(read: (sinceMs: number) => AsyncIterable<readonly LogLine[]>): Promise<void> {
    const known = { ...this.#end };
    let hasCaughtUp = false;
    for await (const batch of read(known.at)) {
      const lines = batch.filter(({ at }) => {
        hasCaughtUp ||= at > known.at || (at === known.at && known.count-- <= 0);
        return hasCaughtUp;
      });
      if (lines.length > 0) await this.#append(lines);
    }
  }

  async #append(lines: readonly LogLine[]): Promise<void> {
    const data = await runPageStep(this.#clock, () => Buffer.concat(lines.flatMap(encodeLine)));
    if (this.#bytes >= MAX_LOG_FILE_BYTES) {
      await rename(this.#path, this.#path + ROTATED_SUFFIX);
      this.#bytes = 0;
    }
    await appendFile(this.#path, data, { mode: FILE_MODE });
    this.#bytes += data.length;
    for (const { at } of lines) {
      this.#end.count = at === this.#end.at ? this.#end.count + 1 : 1;
      this.#end.at = at;
    }
  }
}

function encodeLine({ at, stream, text }: LogLine): readonly Uint8Array[] {
  const tag = text.length === PARTIAL_LINE_BYTES ? "P" : "F";
  return [Buffer.from(`${formatFixedWidthNanoTime(at)} ${stream} ${tag} `), text, NEWLINE];
}
