import { posix } from "node:path";
import { FileError } from "../../../lib/util/file-error.ts";
import { decodeText } from "../../../lib/util/text-file.ts";
import { createComposeError, type Location } from "../diagnostics.ts";
import { MAX_TEXT_FILE_BYTES } from "../limits.ts";

export type Variables = Readonly<Record<string, string | undefined>>;

/** The path that stands for standard input. */
export const STDIN_PATH = "-";
/** Placeholder location for errors that do not come from a file, such as an invalid flag. */
export const NO_LOCATION: Location = { file: "", line: 0, path: "" };

/** The interface through which the loader accesses the file system and the environment. */
export interface ComposeHost {
  /** The absolute directory against which relative file names are resolved. */
  readonly workingDirectory: string;
  readonly env: Variables;
  /**
   * Returns the contents of an absolute path or `STDIN_PATH`, or `undefined` if the file does not
   * exist. Rejects with `FileError` if it cannot be read.
   */
  readFile(path: string): Promise<Uint8Array | undefined>;
}

/**
 * Returns a `ComposeHost` that reads files from memory, for example a Compose file that a user has
 * pasted.
 */
export function createMemoryHost(
  workingDirectory: string,
  files: Readonly<Record<string, string>>,
  env: Variables = {},
): ComposeHost {
  const contents = new Map(
    Object.entries(files).map(([name, text]) => [posix.resolve(workingDirectory, name), text]),
  );
  return {
    workingDirectory,
    env,
    async readFile(path) {
      const text = contents.get(path);
      return text === undefined ? undefined : Buffer.from(text);
    },
  };
}

/** Reads each file of a project once. Methods reject with a `ComposeError` at location `at`. */
export class ProjectFiles {
  readonly host: ComposeHost;
  readonly #cache = new Map<string, Promise<Uint8Array | undefined>>();

  constructor(host: ComposeHost) {
    this.host = host;
  }

  /** Returns an absolute path. `~` is the home directory. */
  resolve(path: string, directory = this.host.workingDirectory): string {
    const home = this.host.env["HOME"];
    const expanded = home === undefined ? path : path.replace(/^~(?=\/|$)/, () => home);
    return posix.resolve(directory, expanded);
  }

  /** Returns the file name to display in messages. */
  getDisplayName(path: string): string {
    if (path === STDIN_PATH) return "standard input";
    const relative = posix.relative(this.host.workingDirectory, path);
    return relative.startsWith("../") || relative === "" ? path : relative;
  }

  async findBytes(path: string, at: Location): Promise<Uint8Array | undefined> {
    const read = this.#cache.get(path) ?? this.host.readFile(path);
    this.#cache.set(path, read);
    try {
      return await read;
    } catch (error) {
      throw toComposeError(error, at);
    }
  }

  async readBytes(path: string, at: Location): Promise<Uint8Array> {
    const bytes = await this.findBytes(path, at);
    if (bytes !== undefined) return bytes;
    throw createComposeError(at, `open ${this.getDisplayName(path)}: no such file or directory`);
  }

  async readText(path: string, at: Location): Promise<string> {
    const bytes = await this.readBytes(path, at);
    const name = this.getDisplayName(path);
    if (bytes.length > MAX_TEXT_FILE_BYTES)
      throw createComposeError(at, `${name} is larger than ${MAX_TEXT_FILE_BYTES} bytes`);
    try {
      return decodeText(bytes, name);
    } catch (error) {
      throw toComposeError(error, at);
    }
  }

  async exists(path: string, at: Location = NO_LOCATION): Promise<boolean> {
    return (await this.findBytes(path, at)) !== undefined;
  }
}

function toComposeError(error: unknown, at: Location): unknown {
  return error instanceof FileError ? createComposeError(at, error.message) : error;
}
