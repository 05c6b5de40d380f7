// Reads what the user passes to a command: files, standard input and literal arguments. Every
// function rejects with `FileError`.
import { createReadStream, existsSync } from "node:fs";
import { open, readdir, readFile, realpath, stat } from "node:fs/promises";
import { join, sep } from "node:path";
import { collectBytes } from "../lib/util/byte-collector.ts";
import { decodeText } from "../lib/util/encoding/text-file.ts";
import { FileError, toFileError } from "../lib/util/file-error.ts";
import type { Terminal } from "./command.ts";

/** Reads a file unchanged. Use it for opaque data such as values and secrets. */
export async function readFileBytes(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    throw toFileError(error, "open", path);
  }
}

/** Like `readFileBytes`, but stops reading as soon as the file exceeds a size. */
export async function readFileUpTo(path: string, maxBytes: number): Promise<Buffer> {
  const createLimitError = (): Error =>
    new FileError(`${path} exceeds the limit of ${maxBytes} bytes`);
  try {
    return await collectBytes(createReadStream(path), maxBytes, createLimitError);
  } catch (error) {
    throw error instanceof FileError ? error : toFileError(error, "open", path);
  }
}

/** Reads a text file in any common encoding. */
export async function readTextFile(path: string): Promise<string> {
  return decodeText(await readFileBytes(path), path);
}

/** Yields the lines of a UTF-8 file of any size. */
export async function* readFileLines(path: string): AsyncGenerator<string> {
  try {
    const file = await open(path);
    try {
      yield* file.readLines();
    } finally {
      await file.close();
    }
  } catch (error) {
    throw toFileError(error, "open", path);
  }
}

export function fileExists(path: string): boolean {
  return existsSync(path);
}

export async function isRegularFile(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined))?.isFile() === true;
}

export async function isDirectory(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    throw toFileError(error, "open", path);
  }
}

/**
 * Reads the files below a folder unchanged, by their relative paths. Passes empty folders and names
 * that begin with a dot to `onSkipped`, and returns the latter as `hidden`. Refuses a link that
 * leaves the folder, through which a repository could read any local file.
 */
export async function readFolder(
  folder: string,
  onSkipped: (path: string, reason: string) => void,
): Promise<{ readonly files: ReadonlyMap<string, Buffer>; readonly hidden: readonly string[] }> {
  const files = new Map<string, Buffer>();
  const hidden: string[] = [];
  const read = async (names: readonly string[], parents: readonly string[]): Promise<void> => {
    const path = join(folder, ...names);
    try {
      const target = join(await realpath(path), sep);
      if (!target.startsWith(parents[0] ?? "") || parents.includes(target))
        throw new FileError(`${path} is a link that leaves the folder or forms a loop`);
      const stats = await stat(path);
      if (stats.isFile()) return void files.set(names.join("/"), await readFile(path));
      const children = await readdir(path);
      if (children.length === 0) onSkipped(path, "it is an empty folder");
      for (const name of children)
        if (name.startsWith(".")) {
          hidden.push([...names, name].join("/"));
          onSkipped(join(path, name), "its name begins with a dot");
        } else await read([...names, name], [...parents, target]);
    } catch (error) {
      throw error instanceof FileError ? error : toFileError(error, "open", path);
    }
  };
  await read([], []);
  return { files, hidden };
}

export async function readStdinText(terminal: Terminal): Promise<string> {
  return decodeText(await terminal.input(), "standard input");
}

/**
 * Returns the raw bytes of an argument, which is `@FILE`, `-` for standard input, or a literal
 * value.
 */
export async function readBytesArgument(argument: string, terminal: Terminal): Promise<Buffer> {
  if (argument === "-") return terminal.input();
  return argument.startsWith("@") ? readFileBytes(argument.slice(1)) : Buffer.from(argument);
}

/**
 * Returns the text of an argument, which is `@FILE`, `-` for standard input, or a literal value.
 * Rejects blank text, which a failed download or generator leaves. A literal empty string passes,
 * because the command's definition decides about it.
 */
export async function readTextArgument(argument: string, terminal: Terminal): Promise<string> {
  const text = await readOptionalTextArgument(argument, terminal);
  if (argument === "" || text.trim() !== "") return text;
  const source = argument.startsWith("@") ? argument.slice(1) : "the value";
  throw new FileError(`${argument === "-" ? "standard input" : source} is empty`);
}

/** Like `readTextArgument`, but accepts blank text. */
export async function readOptionalTextArgument(
  argument: string,
  terminal: Terminal,
): Promise<string> {
  if (argument === "-") return readStdinText(terminal);
  return argument.startsWith("@") ? readTextFile(argument.slice(1)) : argument;
}

/** Like `readTextArgument`, but trims surrounding whitespace. */
export async function readSecretArgument(argument: string, terminal: Terminal): Promise<string> {
  return (await readTextArgument(argument, terminal)).trim();
}
