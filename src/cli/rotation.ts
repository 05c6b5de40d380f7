import { readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";

/** Controls when a log file is rotated and how many old files are kept. */
export interface LogRotationPolicy {
  /** Size at which the file is rotated, or 0 for no limit. */
  readonly bytes: number;
  /** Age at which the file is rotated, or 0 for no limit. */
  readonly ms: number;
  /**
   * Number of rotated files to keep: 0 for all, -1 for none. Matches Consul's
   * `log_rotate_max_files`.
   */
  readonly maxFiles: number;
}

/**
 * Rotates a log file by size or age. The active file keeps its name, so that other tools can tail
 * it.
 */
export class LogRotator {
  readonly #path: string;
  readonly #rules: LogRotationPolicy;
  readonly #now: () => number;
  #current: { readonly since: number; bytes: number } | undefined;

  constructor(path: string, rules: LogRotationPolicy, now: () => number) {
    this.#path = path;
    this.#rules = rules;
    this.#now = now;
  }

  /** Rotates the file if it is due. Call it before each write, while the file is closed. */
  async beforeWrite(bytes: number): Promise<void> {
    this.#current ??= await this.#statCurrent();
    const { since, bytes: written } = this.#current;
    const { bytes: maxBytes, ms } = this.#rules;
    const isDue = (maxBytes > 0 && written >= maxBytes) || (ms > 0 && this.#now() - since >= ms);
    if (isDue && written > 0) {
      await rename(this.#path, this.#getRotatedName(since));
      this.#current = { since: this.#now(), bytes: 0 };
      await this.#removeOldest();
    }
    this.#current.bytes += bytes;
  }

  async #statCurrent(): Promise<{ readonly since: number; bytes: number }> {
    const found = await stat(this.#path).catch(() => undefined);
    // Some file systems do not record the creation time.
    return found === undefined
      ? { since: this.#now(), bytes: 0 }
      : { since: found.birthtimeMs || found.mtimeMs, bytes: found.size };
  }

  /**
   * Returns the name of a rotated file. As in Consul, `agent.log` becomes `agent-NANOSECONDS.log`.
   */
  #getRotatedName(since: number): string {
    const extension = extname(this.#path);
    return `${this.#path.slice(0, this.#path.length - extension.length)}-${BigInt(Math.round(since * 1000)) * 1000n}${extension}`;
  }

  async #removeOldest(): Promise<void> {
    const { maxFiles } = this.#rules;
    if (maxFiles === 0) return;
    const directory = dirname(this.#path);
    const extension = extname(this.#path);
    const prefix = `${basename(this.#path, extension)}-`;
    const isOld = (name: string): boolean =>
      name.startsWith(prefix) &&
      name.endsWith(extension) &&
      /^\d+$/.test(name.slice(prefix.length, name.length - extension.length));
    const old = (await readdir(directory)).filter(isOld).sort();
    for (const name of old.slice(0, old.length - Math.max(maxFiles, 0)))
      await rm(join(directory, name), { force: true });
  }
}
