import { posix } from "node:path";
import { decodeText } from "../../../../lib/util/encoding/text-file.ts";
import { exceedsYamlTokenLimit, MAX_YAML_TOKENS } from "../../../../lib/util/encoding/yaml-size.ts";
import { FileError } from "../../../../lib/util/file-error.ts";
import { runAllSteps, type StepRunner } from "../../../../lib/util/steps.ts";
import { ExpansionBudget } from "../budget.ts";
import { createComposeError, type SourceLocation } from "../diagnostics.ts";

/** Maximum size of a Compose or env file. The largest public Compose files have about 100 kB. */
const MAX_TEXT_FILE_BYTES = 4 * 1024 * 1024;
/** Maximum size of an uploaded Compose or env file. */
const MAX_UPLOAD_TEXT_BYTES = 256 * 1024;
/**
 * The `ExpansionBudget` of an uploaded project. A 100 kB Compose file uses about a third of this
 * budget.
 */
const MAX_UPLOAD_EXPANDED_VALUES = 500_000;

export type EnvVariableMap = Readonly<Record<string, string | undefined>>;

/** The path that stands for standard input. */
export const STDIN_PATH = "-";
/** Placeholder location for errors that do not come from a file, such as an invalid flag. */
export const UNKNOWN_SOURCE_LOCATION: SourceLocation = { file: "", line: 0, path: "" };

/** Number of parsed file bytes that cost one unit of the `ExpansionBudget`. */
const PARSED_BYTES_PER_VALUE = 2;

/** The interface through which the loader accesses the file system and the environment. */
export interface ComposeLoaderHost {
  /** The absolute directory against which relative file names are resolved. */
  readonly workingDirectory: string;
  readonly env: EnvVariableMap;
  /**
   * True if the files were uploaded to an agent. An uploaded project has no directory on disk, and
   * stricter size limits apply to it.
   */
  readonly isUpload?: boolean;
  /** Parses the files in time slices. Without it, parsing blocks the event loop. */
  readonly runner?: StepRunner | undefined;
  /**
   * Returns the contents of an absolute path or `STDIN_PATH`, or `undefined` if the file does not
   * exist. Rejects with `FileError` if it cannot be read.
   */
  readFile(path: string): Promise<Uint8Array | undefined>;
}

/**
 * Returns a `ComposeLoaderHost` that reads files from memory, for example a Compose file that a
 * user has pasted.
 */
export function createInMemoryLoaderHost(
  workingDirectory: string,
  files: Readonly<Record<string, string | Uint8Array>>,
  env: EnvVariableMap = {},
): ComposeLoaderHost {
  const contents = new Map(
    Object.entries(files).map(([name, text]) => [posix.resolve(workingDirectory, name), text]),
  );
  return {
    workingDirectory,
    env,
    async readFile(path) {
      const text = contents.get(path);
      return typeof text === "string" ? Buffer.from(text) : text;
    },
  };
}

/** Reads each file of a project once. Methods reject with a `ComposeError` at location `at`. */
export class ProjectFileReader {
  readonly host: ComposeLoaderHost;
  readonly budget: ExpansionBudget;
  readonly #cache = new Map<string, Promise<Uint8Array | undefined>>();

  constructor(host: ComposeLoaderHost) {
    this.host = host;
    this.budget = new ExpansionBudget(
      host.isUpload ? MAX_UPLOAD_EXPANDED_VALUES : Number.POSITIVE_INFINITY,
    );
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

  async findBytes(path: string, at: SourceLocation): Promise<Uint8Array | undefined> {
    const read = this.#cache.get(path) ?? this.host.readFile(path);
    this.#cache.set(path, read);
    try {
      return await read;
    } catch (error) {
      throw toComposeError(error, at);
    }
  }

  async readBytes(path: string, at: SourceLocation): Promise<Uint8Array> {
    const bytes = await this.findBytes(path, at);
    this.budget.spendOn(bytes, at);
    if (bytes !== undefined) return bytes;
    const name = this.getDisplayName(path);
    throw createComposeError(
      at,
      this.host.isUpload
        ? `the file ${name} was not uploaded; add it under this path`
        : `open ${name}: no such file or directory`,
    );
  }

  /** Runs work that can take long. */
  async run<T>(work: Generator<void, T>): Promise<T> {
    return this.host.runner?.run(work) ?? runAllSteps(work);
  }

  async readText(path: string, at: SourceLocation): Promise<string> {
    const bytes = await this.readBytes(path, at);
    const name = this.getDisplayName(path);
    const limit = this.host.isUpload ? MAX_UPLOAD_TEXT_BYTES : MAX_TEXT_FILE_BYTES;
    if (bytes.length > limit) throw createComposeError(at, `${name} is larger than ${limit} bytes`);
    if (
      this.host.isUpload &&
      (await this.run(exceedsYamlTokenLimit(Buffer.from(bytes).toString())))
    )
      throw createComposeError(at, `${name} has more than ${MAX_YAML_TOKENS} tokens`);
    this.budget.spend(bytes.length / PARSED_BYTES_PER_VALUE, at);
    try {
      return decodeText(bytes, name);
    } catch (error) {
      throw toComposeError(error, at);
    }
  }

  async exists(path: string, at: SourceLocation = UNKNOWN_SOURCE_LOCATION): Promise<boolean> {
    return (await this.findBytes(path, at)) !== undefined;
  }
}

export function toComposeError(error: unknown, at: SourceLocation): unknown {
  return error instanceof FileError ? createComposeError(at, error.message) : error;
}
