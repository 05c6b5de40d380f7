import { type FileHandle, open } from "node:fs/promises";
import { realClock } from "../lib/platform/index.ts";
import { Rotation, type RotationRules } from "./rotation.ts";

/** Lines that wait for room on the disk; beyond it the oldest are dropped. An hour of a quiet agent. */
const HELD_MAX_BYTES = 1024 * 1024;
/** Pause before a file that took nothing is tried again. */
const RETRY_MS = 250;

export interface LogFileOptions {
  /** Hears of the first failure of each time that the disk takes nothing. */
  readonly onFault: (error: unknown) => void;
  readonly rotation: RotationRules;
  /** Permissions of a new file. */
  readonly mode?: number;
  /** The line that stands for those that were dropped. */
  readonly describeDropped?: (count: number) => string;
}

/**
 * A log file that is written for months: one after the other, and what the disk does not take (it is full, or gone for a moment) is held back and written later.
 */
export class LogFile {
  readonly #path: string;
  readonly #options: LogFileOptions;
  readonly #rotation: Rotation;
  #held: Buffer[] = [];
  #heldBytes = 0;
  #dropped = 0;
  #failing = false;
  #writing: Promise<void> | undefined;
  #retry: Disposable | undefined;

  constructor(path: string, options: LogFileOptions) {
    this.#path = path;
    this.#options = options;
    this.#rotation = new Rotation(path, options.rotation, () => realClock.wall());
  }

  write(text: string): void {
    const bytes = Buffer.from(text);
    this.#held.push(bytes);
    this.#heldBytes += bytes.length;
    while (this.#heldBytes > HELD_MAX_BYTES && this.#held.length > 1) {
      this.#heldBytes -= this.#held.shift()?.length ?? 0;
      this.#dropped++;
    }
    if (this.#retry === undefined) this.#flush();
  }

  /** Writes what is held, as far as the disk takes it now. */
  async close(): Promise<void> {
    this.#retry?.[Symbol.dispose]();
    await this.#writing;
    if (this.#held.length > 0) await this.#writeHeld();
  }

  #flush(): void {
    this.#retry = undefined;
    this.#writing ??= this.#writeHeld().finally(() => {
      this.#writing = undefined;
      if (this.#held.length === 0) return;
      this.#retry = realClock.after(this.#failing ? RETRY_MS : 0, () => this.#flush());
    });
  }

  async #writeHeld(): Promise<void> {
    let file: FileHandle | undefined;
    try {
      while (this.#held.length > 0) {
        await this.#rotation.before(this.#heldBytes);
        file = await open(this.#path, "a", this.#options.mode);
        await this.#writeAll(file);
        await file.close();
        file = undefined;
      }
      this.#failing = false;
    } catch (error) {
      if (!this.#failing) this.#options.onFault(error);
      this.#failing = true;
    } finally {
      await file?.close().catch(() => undefined); // what it had to say was said by the writes
    }
  }

  /** What was taken is no longer held, be it half a line. */
  async #writeAll(file: FileHandle): Promise<void> {
    const describe = this.#options.describeDropped ?? ((count) => `(${count} lines of the log were dropped here: the disk did not take them)`);
    const dropped = this.#dropped === 0 ? [] : [Buffer.from(`${describe(this.#dropped)}\n`)];
    let rest = Buffer.concat([...dropped, ...this.#held]);
    this.#held = [];
    this.#heldBytes = 0;
    this.#dropped = 0;
    try {
      while (rest.length > 0) rest = rest.subarray((await file.write(rest)).bytesWritten);
    } catch (error) {
      this.#held.unshift(rest);
      this.#heldBytes += rest.length;
      throw error;
    }
  }
}
