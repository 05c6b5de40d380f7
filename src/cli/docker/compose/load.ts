import { dirname, resolve } from "node:path";
import type { Environment } from "../../../api/client/index.ts";
import { unreachable } from "../../../lib/util/assert.ts";
import type { Terminal } from "../../command.ts";
import { readStdinText, readText } from "../../input.ts";
import { environmentOf } from "../spec/environment.ts";
import { readDocument } from "./document.ts";
import { overlaid } from "./merge.ts";
import { type Compose, type ComposeService, composeFile } from "./schema.ts";
import { composeFault, type Place, type Value } from "./values.ts";

/** What compose files say together. */
export interface Stack {
  readonly compose: Compose;
  /** That of the first file: paths begin there. */
  readonly folder: string;
  /** Where something stands that turns out to be wrong later. */
  readonly placeOf: (...path: readonly string[]) => Place;
}

export interface ServiceOfStack {
  readonly stack: Stack;
  /** What the stack is called. */
  readonly name: string;
  /** The key of the service. */
  readonly key: string;
  readonly service: ComposeService;
}

/** Reads compose files and lays each over those before it; `-` is standard input. Rejects with `FileError`, or a `BadRequestError` that says what is wrong where. */
export async function loadStack(files: readonly string[], terminal: Terminal): Promise<Stack> {
  const [first = "-"] = files;
  const folder = first === "-" ? process.cwd() : dirname(resolve(first));
  const values: Value[] = [];
  let compose: Compose = {};
  for (const file of files) {
    const text = file === "-" ? await readStdinText(terminal) : await readText(file);
    const value = readDocument(file === "-" ? "standard input" : file, text, terminal.env);
    if (value.kind !== "map") throw composeFault(value.at, "a compose file is a mapping with services in it");
    values.push(value);
    const read = composeFile(value);
    compose = overlaid(compose, { ...read, services: await withEnvironments(read.services ?? {}, folder, terminal.env) });
  }
  return { compose, folder, placeOf: (...path) => placeIn(values, path) };
}

/** Files with variables are read here, as those of secrets and configs are: the nodes do not have them. */
async function withEnvironments(
  services: Readonly<Record<string, ComposeService>>,
  folder: string,
  env: Environment,
): Promise<Readonly<Record<string, ComposeService>>> {
  const all: Record<string, ComposeService> = {};
  for (const [name, { env_file: files = [], environment = {}, ...service }] of Object.entries(services)) {
    const lines: string[] = [];
    for (const { path = "", required = true } of files) lines.push(...(await environmentIn(resolve(folder, path), required, env)));
    const own = Object.entries(environment).map(([key, value]) => [key, value ?? env[key] ?? null] as const);
    const read = lines.map((line) => [line.split("=")[0] ?? "", line.slice(line.indexOf("=") + 1)] as const);
    all[name] = { ...service, environment: Object.fromEntries([...read, ...own]) };
  }
  return all;
}

async function environmentIn(file: string, required: boolean, env: Environment): Promise<readonly string[]> {
  try {
    return await environmentOf([file], [], env);
  } catch (error) {
    if (required) throw error;
    return [];
  }
}

/** The place of the last key of a path that is there, in the last file that has it. */
function placeIn(values: readonly Value[], path: readonly string[]): Place {
  let best: { readonly depth: number; readonly at: Place } | undefined;
  for (const value of values) {
    let here: Value | undefined = value;
    let found = { depth: 0, at: value.at };
    for (const [depth, key] of path.entries()) {
      here = childOf(here, key);
      if (here === undefined) break;
      found = { depth: depth + 1, at: here.at };
    }
    if (best === undefined || found.depth >= best.depth) best = found;
  }
  return best?.at ?? { file: "", line: 1, path: "" };
}

/** What a mapping has under a key, or the item of a list that says it. */
function childOf(value: Value, key: string): Value | undefined {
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
