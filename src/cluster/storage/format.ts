import { join } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { CorruptError } from "./errors.ts";
import { readAroundBadBlocks, readWholeFile } from "./read-errors.ts";

/**
 * The format versions stored in `format.json`. Kvorum refuses to open a data directory with an
 * unknown format version.
 *
 * Format 1 holds unencrypted data of log versions 0 and 1, and format 2 holds the same data
 * encrypted. From format 3 on, the format version is the log version plus one, and the `encrypted`
 * field records whether the data is encrypted.
 */
const PLAIN_FORMAT = 1;
const ENCRYPTED_FORMAT = 2;
export const LATEST_DATA_FORMAT_VERSION = 13;

export interface DataDirectoryFormat {
  /** The highest log version that data in this directory may have. */
  readonly logVersion: number;
  readonly encrypted: boolean;
}

/**
 * The format of a new data directory. Every Kvorum version can open it until data of a newer log
 * version is written.
 */
const INITIAL_FORMAT: DataDirectoryFormat = { logVersion: 1, encrypted: false };

/**
 * The file `format.json`. Updates are serialized, so a process needs one instance per directory.
 */
export class FormatVersionFile {
  readonly path: string;
  readonly #files: FileSystem;
  readonly #directory: string;
  #lastUpdate: Promise<void> = Promise.resolve();
  /** What this process last wrote to the file, or else first read from it. */
  #content: Buffer | undefined;

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
    this.path = join(directory, "format.json");
  }

  /**
   * Reads the format, or returns `undefined` if the file is missing. Rejects with code `disk` if
   * the format is newer than this version supports.
   */
  async read(): Promise<DataDirectoryFormat | undefined> {
    const content = await readWholeFile(this.#files, this.path);
    if (content === undefined) return undefined;
    const { version, encrypted } = this.#parse(content);
    if (version > LATEST_DATA_FORMAT_VERSION) {
      throw new KvorumError(
        "disk",
        `Cannot open data directory "${this.#directory}": format ${version} is newer than ${LATEST_DATA_FORMAT_VERSION}. Run the newer version of Kvorum that wrote it`,
      );
    }
    this.#content ??= content;
    if (version > ENCRYPTED_FORMAT) return { logVersion: version - 1, encrypted };
    return { ...INITIAL_FORMAT, encrypted: version === ENCRYPTED_FORMAT };
  }

  /** Writes the file durably, creating it if necessary. The log version never decreases. */
  update(change: Partial<DataDirectoryFormat> = {}): Promise<void> {
    const done = this.#lastUpdate.then(async () => {
      const stored = await this.read();
      const before = stored ?? INITIAL_FORMAT;
      const logVersion = Math.max(before.logVersion, change.logVersion ?? 0);
      const encrypted = change.encrypted ?? before.encrypted;
      if (stored?.logVersion === logVersion && stored.encrypted === encrypted) return;
      const json =
        logVersion > INITIAL_FORMAT.logVersion
          ? { version: logVersion + 1, encrypted }
          : { version: encrypted ? ENCRYPTED_FORMAT : PLAIN_FORMAT };
      this.#content = Buffer.from(`${JSON.stringify(json)}\n`);
      await this.#files.replace(this.path, this.#content);
    });
    this.#lastUpdate = done.catch(() => undefined); // The caller handles the error.
    return done;
  }

  /** Rewrites the file if something else has changed it. Returns whether it did. */
  repair(): Promise<boolean> {
    const done = this.#lastUpdate.then(async () => {
      const content = this.#content;
      if (
        content === undefined ||
        (await readAroundBadBlocks(this.#files, this.path))?.equals(content)
      )
        return false;
      await this.#files.replace(this.path, content);
      return true;
    });
    this.#lastUpdate = Promise.allSettled([done]).then(() => undefined);
    return done;
  }

  #parse(content: Buffer): { readonly version: number; readonly encrypted: boolean } {
    let json: unknown;
    try {
      json = JSON.parse(content.toString("utf8"));
    } catch (error) {
      throw new CorruptError(this.path, getErrorMessage(error), { cause: error });
    }
    const { version, encrypted } = (json ?? {}) as {
      readonly version?: unknown;
      readonly encrypted?: unknown;
    };
    if (typeof version !== "number" || !Number.isSafeInteger(version) || version < 1)
      throw new CorruptError(this.path, "it names no version");
    return { version, encrypted: encrypted === true };
  }
}
