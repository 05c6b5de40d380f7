import { dirname, resolve } from "node:path";
import type { Environment } from "../../../api/client/index.ts";
import { unreachable } from "../../../lib/util/assert.ts";
import type { Terminal } from "../../command.ts";
import { readStdinText, readText } from "../../input.ts";
import { loadEnvironmentVariables } from "../spec/environment.ts";
import { parseComposeDocument } from "./document.ts";
import { mergeComposeValues } from "./merge.ts";
import { type ComposeDocument, type ComposeService, composeFileSchema } from "./schema.ts";
import { type ComposeLocation, type ComposeValue, createComposeError } from "./values.ts";

/** The merged contents of one or more Compose files. */
export interface Stack {
  readonly compose: ComposeDocument;
  /** Directory of the first file, against which relative paths are resolved. */
  readonly directory: string;
  /** Returns the source location of a key, for error messages. */
  readonly locate: (...path: readonly string[]) => ComposeLocation;
}

export interface StackService {
  readonly stack: Stack;
  /** Name of the stack. */
  readonly name: string;
  /** The service's key in the Compose file. */
  readonly key: string;
  readonly service: ComposeService;
}

/**
 * Reads and merges Compose files, with later files overriding earlier ones. `-` is standard input.
 * Rejects with `FileError`, or a `BadRequestError` that includes the source location.
 */
export async function loadStack(files: readonly string[], terminal: Terminal): Promise<Stack> {
  const [first = "-"] = files;
  const directory = first === "-" ? process.cwd() : dirname(resolve(first));
  const values: ComposeValue[] = [];
  let compose: ComposeDocument = {};
  for (const file of files) {
    const text = file === "-" ? await readStdinText(terminal) : await readText(file);
    const value = parseComposeDocument(file === "-" ? "standard input" : file, text, terminal.env);
    if (value.kind !== "map")
      throw createComposeError(value.at, "a compose file is a mapping with services in it");
    values.push(value);
    const read = composeFileSchema(value);
    compose = mergeComposeValues(compose, {
      ...read,
      services: await inlineEnvFiles(read.services ?? {}, directory, terminal.env),
    });
  }
  return { compose, directory, locate: (...path) => findLocation(values, path) };
}

/** Inlines each service's `env_file` entries, because the nodes cannot read the client's files. */
async function inlineEnvFiles(
  services: Readonly<Record<string, ComposeService>>,
  directory: string,
  env: Environment,
): Promise<Readonly<Record<string, ComposeService>>> {
  const all: Record<string, ComposeService> = {};
  for (const [name, { env_file: files = [], environment = {}, ...service }] of Object.entries(
    services,
  )) {
    const lines: string[] = [];
    for (const { path = "", required = true } of files)
      lines.push(...(await readEnvFile(resolve(directory, path), required, env)));
    const own = Object.entries(environment).map(
      ([key, value]) => [key, value ?? env[key] ?? null] as const,
    );
    const read = lines.map(
      (line) => [line.split("=")[0] ?? "", line.slice(line.indexOf("=") + 1)] as const,
    );
    all[name] = { ...service, environment: Object.fromEntries([...read, ...own]) };
  }
  return all;
}

async function readEnvFile(
  file: string,
  required: boolean,
  env: Environment,
): Promise<readonly string[]> {
  try {
    return await loadEnvironmentVariables([file], [], env);
  } catch (error) {
    if (required) throw error;
    return [];
  }
}

/** Returns the location of the deepest existing key of a path, preferring later files. */
function findLocation(values: readonly ComposeValue[], path: readonly string[]): ComposeLocation {
  let best: { readonly depth: number; readonly at: ComposeLocation } | undefined;
  for (const value of values) {
    let here: ComposeValue | undefined = value;
    let found = { depth: 0, at: value.at };
    for (const [depth, key] of path.entries()) {
      here = getChild(here, key);
      if (here === undefined) break;
      found = { depth: depth + 1, at: here.at };
    }
    if (best === undefined || found.depth >= best.depth) best = found;
  }
  return best?.at ?? { file: "", line: 1, path: "" };
}

/** Returns a mapping's value for the key, or the list item that names the key. */
function getChild(value: ComposeValue, key: string): ComposeValue | undefined {
  switch (value.kind) {
    case "map":
      return value.entries.get(key);
    case "list":
      return value.items.find((item) => item.kind === "text" && item.text.split(":")[0] === key);
    case "text":
    case "empty":
      return undefined;
    default:
      return unreachable(value);
  }
}
