// Reads what the user passes to a command: files, standard input and literal arguments. Every
// function rejects with `FileError`.
import { readFile } from "node:fs/promises";
import { decodeText } from "../lib/util/encoding/text-file.ts";
import { toFileError } from "../lib/util/file-error.ts";
import type { Terminal } from "./command.ts";

/** Reads a file unchanged. Use it for opaque data such as values and secrets. */
export async function readFileBytes(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    throw toFileError(error, "open", path);
  }
}

/** Reads a text file in any common encoding. */
export async function readTextFile(path: string): Promise<string> {
  return decodeText(await readFileBytes(path), path);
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
 */
export async function readTextArgument(argument: string, terminal: Terminal): Promise<string> {
  if (argument === "-") return readStdinText(terminal);
  return argument.startsWith("@") ? readTextFile(argument.slice(1)) : argument;
}

/** Like `readTextArgument`, but trims surrounding whitespace. */
export async function readSecretArgument(argument: string, terminal: Terminal): Promise<string> {
  return (await readTextArgument(argument, terminal)).trim();
}
