import { createHash } from "node:crypto";
import type { FileSystem, Logger } from "../../lib/platform/index.ts";
import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import { asJsonObject, writeJson } from "../../lib/util/json.ts";
import type { WatchCheckpoint } from "./core/index.ts";

/**
 * Stores each watch's checkpoint in a file under `watches/` in the data directory, or only in
 * memory if there is no data directory.
 */
export class WatchCheckpointStore {
  readonly #directory: string;
  readonly #files: FileSystem;
  readonly #logger: Logger;
  readonly #seen = new Map<string, WatchCheckpoint>();

  private constructor(directory: string, files: FileSystem, logger: Logger) {
    this.#directory = directory === "" ? "" : `${directory}/watches`;
    this.#files = files;
    this.#logger = logger;
  }

  /**
   * Loads the stored checkpoints. An unreadable file is logged and ignored, so its watch fires
   * again.
   */
  static async open(options: {
    readonly directory: string;
    readonly files: FileSystem;
    readonly logger: Logger;
  }): Promise<WatchCheckpointStore> {
    const store = new WatchCheckpointStore(options.directory, options.files, options.logger);
    await store.#load();
    return store;
  }

  seen(id: string): WatchCheckpoint | undefined {
    return this.#seen.get(toFileName(id));
  }

  /** Saves a checkpoint. Write errors are logged, not thrown. */
  async save(id: string, seen: WatchCheckpoint): Promise<void> {
    const name = toFileName(id);
    this.#seen.set(name, seen);
    if (this.#directory === "") return;
    try {
      await this.#files.makeDirectory(this.#directory);
      await this.#files.replace(
        `${this.#directory}/${name}`,
        Buffer.from(`${writeJson({ Digest: seen.digest, Event: seen.event })}\n`),
      );
    } catch (error) {
      this.#logger.warn(
        "Cannot store the state of a watch: it will fire once more after a restart",
        { error },
      );
    }
  }

  /** Deletes the checkpoints of all watches not in `ids`. */
  async keepOnly(ids: readonly string[]): Promise<void> {
    const names = new Set(ids.map(toFileName));
    for (const name of [...this.#seen.keys()]) {
      if (names.has(name)) continue;
      this.#seen.delete(name);
      if (this.#directory !== "") await this.#files.remove(`${this.#directory}/${name}`);
    }
  }

  async #load(): Promise<void> {
    if (this.#directory === "") return;
    for (const name of await this.#files.list(this.#directory)) {
      if (!/^[0-9a-f]{64}$/.test(name)) continue;
      const path = `${this.#directory}/${name}`;
      try {
        const stored = parseJson((await this.#files.read(path))?.toString("utf8") ?? "");
        const { Digest: digest, Event: event } = asJsonObject(stored);
        if (typeof digest !== "string" || typeof event !== "string")
          throw new Error("invalid watch state format");
        this.#seen.set(name, { digest, event });
      } catch (error) {
        this.#logger.warn("Cannot read the state of a watch: it will fire once more", {
          file: path,
          error,
        });
      }
    }
  }
}

/** Returns the SHA-256 digest that watches use to detect changes. */
export function computeWatchDigest(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

/** Hashes a watch ID, which may contain characters that are invalid in file names. */
function toFileName(id: string): string {
  return computeWatchDigest(id);
}
