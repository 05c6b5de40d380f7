import { closeSync, ftruncateSync, openSync, readSync, watch, writeSync } from "node:fs";
import { appendFile, type FileHandle, open, rename, stat, writeFile } from "node:fs/promises";
import { FALLOC_FL_COLLAPSE_RANGE } from "../linux.ts";
import type { LogFileAccessor } from "../net/host-interfaces.ts";
import { loadSystemCalls, type SystemCalls } from "../system-calls.ts";

const LINE_END = 10;
/** File systems can only remove whole blocks. This is a multiple of the common block sizes. */
const BLOCKS_BYTES = 64 * 1024;

/** Reads and rotates local files that other processes append to. */
export class LocalLogFileAccessor implements LogFileAccessor {
  readonly #calls: () => Promise<Pick<SystemCalls, "fallocate"> | undefined>;

  constructor(calls: () => Promise<Pick<SystemCalls, "fallocate"> | undefined> = loadSystemCalls) {
    this.#calls = calls;
  }

  async size(path: string): Promise<number> {
    return stat(path).then(
      ({ size }) => size,
      () => 0, // The file does not exist.
    );
  }

  async read(path: string, from: number): Promise<Buffer> {
    const size = (await this.size(path)) - from;
    if (size <= 0) return Buffer.alloc(0);
    await using file = await open(path, "r");
    return readRange(file, from, from + size);
  }

  append(path: string, text: string): Promise<void> {
    return appendFile(path, text);
  }

  async replace(path: string, text: string): Promise<void> {
    await writeFile(`${path}.new`, text);
    await rename(`${path}.new`, path);
  }

  async moveBeginning(
    path: string,
    older: string,
    maxBytes: number,
  ): Promise<{ readonly from: number; readonly to: number }> {
    await using file = await open(path, "r+");
    const { size } = await file.stat();
    // Leave at least one byte, because FALLOC_FL_COLLAPSE_RANGE cannot remove a range that reaches
    // the end of the file.
    const to = Math.max(0, Math.floor((size - 1) / BLOCKS_BYTES) * BLOCKS_BYTES);
    const from = Math.max(0, to - maxBytes);
    const bytes = await readRange(file, from, to);
    const before =
      from > 0
        ? await readRange(file, from - 1, from)
        : await this.read(older, Math.max(0, (await this.size(older)) - 1));
    const begin = (before[0] ?? LINE_END) === LINE_END ? 0 : bytes.indexOf(LINE_END) + 1;
    await writeFile(`${older}.new`, bytes.subarray(begin));
    await rename(`${older}.new`, older);
    const isMoved =
      (await (await this.#calls())?.fallocate(file.fd, FALLOC_FL_COLLAPSE_RANGE, 0, to)) === 0;
    return {
      from: from + begin,
      to: isMoved ? to : copyAndTruncate(file.fd, to, older, maxBytes),
    };
  }

  watch(directory: string, changed: () => void): Disposable | undefined {
    try {
      const watcher = watch(directory, { persistent: false }, changed);
      watcher.on("error", () => undefined); // The directory was removed.
      return { [Symbol.dispose]: () => watcher.close() };
    } catch {
      return undefined; // The system's watch limit has been reached.
    }
  }
}

async function readRange(file: FileHandle, from: number, to: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(to - from), 0, to - from, from);
  return buffer.subarray(0, bytesRead);
}

/**
 * Copies the rest of a file and truncates it, for file systems that cannot collapse a range. Data
 * written in the short window between the last read and the truncation is lost.
 */
function copyAndTruncate(fd: number, from: number, older: string, maxBytes: number): number {
  const to = openSync(older, "a");
  try {
    const buffer = Buffer.allocUnsafe(BLOCKS_BYTES);
    let end = from;
    while (end - from < maxBytes) {
      const bytes = readSync(fd, buffer, 0, buffer.length, end);
      if (bytes === 0) break;
      writeSync(to, buffer, 0, bytes);
      end += bytes;
    }
    ftruncateSync(fd);
    return end;
  } finally {
    closeSync(to);
  }
}
