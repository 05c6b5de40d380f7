import { buildKvUrlPath, type Client, type Environment } from "../../api/client/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { CLIENT_FLAGS, createClientFromFlags } from "../api-flags.ts";
import type { Terminal } from "../command.ts";
import {
  COMMANDS,
  type CommandGroup,
  type LeafCommand,
  type UnimplementedCommand,
} from "../commands.ts";
import { DEFAULT_CONTEXT, readContexts } from "../context/store.ts";
import { FlagSet, type FlagSpec } from "../flags.ts";

/** Shells insert a candidate without quoting it, so names with other characters are left out. */
const PLAIN_NAME = /^[\p{L}\p{N}_./][\p{L}\p{N}_./@+,-]*$/u;
const MAX_NAMES = 1_000;

interface NameQuery {
  readonly prefix: string;
  /** The connection flags that the line already has. */
  readonly flags: FlagSet;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

type NameSource = (client: Client, query: NameQuery) => Promise<readonly string[]>;

interface NamedObject {
  readonly Name?: string;
  readonly Node?: string;
  readonly Spec?: { readonly Name: string };
}

/** The catalog is used where possible, because a request for nodes would start the orchestrator. */
const SOURCES = {
  service: listObjects("/v1/engine/services"),
  secret: listObjects("/v1/engine/secrets"),
  config: listObjects("/v1/engine/configs"),
  network: listObjects("/v1/engine/networks"),
  node: listObjects("/v1/catalog/nodes", true),
  "catalog-service": async (client, { signal }) =>
    Object.keys(
      (await client.json("GET", "/v1/catalog/services", { query: { stale: true }, signal })) ?? {},
    ),
  key: listKeys,
} satisfies Record<string, NameSource>;

/** A possible completion of the word at the cursor. */
export interface CompletionCandidate {
  readonly word: string;
  readonly help: string;
}

const GLOBAL_FLAGS: readonly CompletionCandidate[] = [
  { word: "-autocomplete-install", help: "Installs shell completion" },
  { word: "-autocomplete-uninstall", help: "Uninstalls shell completion" },
  { word: "-help", help: "Shows the commands" },
  { word: "-version", help: "Prints the version" },
];
const HELP: CompletionCandidate = { word: "-help", help: "Shows the help" };

/** The kinds of names that the placeholders in a usage line stand for. */
const PLACEHOLDERS: ReadonlyMap<string, NameKind> = new Map([
  ["SERVICE", "service"],
  ["NODE", "node"],
  ["node1", "node"],
  ["node2", "node"],
  ["KEY", "key"],
  ["KEY_OR_PREFIX", "key"],
  ["SECRET", "secret"],
  ["CONFIG", "config"],
  ["NETWORK", "network"],
  ["CONTEXT", "context"],
]);
const FLAG_VALUES: ReadonlyMap<string, NameKind> = new Map([
  ["service", "catalog-service"],
  ["node", "node"],
  ["key", "key"],
  ["prefix", "key"],
  ["context", "context"],
]);

/**
 * Returns the commands, flags or names that can complete a command line. Names come from the agent,
 * unless `signal` aborts first. The shell completes file names itself.
 */
export async function getCompletionCandidates(
  line: string,
  agent: Pick<NameQuery, "terminal" | "signal">,
): Promise<readonly CompletionCandidate[]> {
  const [, ...words] = line.trimStart().split(/\s+/);
  const current = words.pop() ?? "";
  let commands: Readonly<Record<string, LeafCommand | CommandGroup | UnimplementedCommand>> =
    COMMANDS;
  for (const [at, word] of words.entries()) {
    const found: LeafCommand | CommandGroup | UnimplementedCommand | undefined = Object.hasOwn(
      commands,
      word,
    )
      ? commands[word]
      : undefined;
    if (found?.kind === "command")
      return current.startsWith("-")
        ? filterByPrefix(await getFlagCandidates(found), current)
        : getNameCandidates(found, words.slice(at + 1), { ...agent, prefix: current });
    if (found?.kind !== "group") return [];
    ({ commands } = found);
  }
  if (current.startsWith("-"))
    return filterByPrefix(commands === COMMANDS ? GLOBAL_FLAGS : [HELP], current);
  const names = Object.entries(commands).map(([word, { synopsis }]) => ({ word, help: synopsis }));
  return filterByPrefix(names, current);
}

async function getFlagCandidates({ load }: LeafCommand): Promise<readonly CompletionCandidate[]> {
  const command = await load();
  const { flags = [] } = command;
  const api = "execute" in command ? CLIENT_FLAGS : (command.api ?? []);
  return [...api, ...flags, { name: "help", help: HELP.help }].map(({ name, help }) => ({
    word: `-${name}`,
    help,
  }));
}

/** Completes an argument or a flag's value. `typed` has the words after the command's name. */
async function getNameCandidates(
  { load }: LeafCommand,
  typed: readonly string[],
  query: Omit<NameQuery, "flags">,
): Promise<readonly CompletionCandidate[]> {
  const { usage, flags: own = [] } = await load();
  const { flags, openFlag } = scanWords([...CLIENT_FLAGS, ...own], typed);
  const kinds =
    openFlag === undefined
      ? findArgumentKinds(usage, flags.rest.length)
      : [FLAG_VALUES.get(openFlag)];
  const lists = await Promise.all(
    kinds.map((each) => (each === undefined ? [] : listNames(each, { ...query, flags }))),
  );
  return [...new Set(lists.flat())].sort().map((word) => ({ word, help: "" }));
}

/** Parses an unfinished line. `openFlag` is the name of a last flag that still needs its value. */
function scanWords(
  specs: readonly (FlagSpec & { readonly short?: string })[],
  words: readonly string[],
): { readonly flags: FlagSet; readonly openFlag: string | undefined } {
  const values = new Map<string, string>();
  const rest: string[] = [];
  let openFlag: string | undefined;
  for (const word of words) {
    const [, name, value] = /^--?([^=]+)(?:=(.*))?$/.exec(word) ?? [];
    if (openFlag !== undefined) {
      values.set(openFlag, word);
      openFlag = undefined;
    } else if (name === undefined) rest.push(word);
    else if (value !== undefined) values.set(name, value);
    else
      openFlag = specs.find(
        (spec) => (spec.name === name || spec.short === name) && spec.kind !== "bool",
      )?.name;
  }
  return { flags: new FlagSet({ values, rest }), openFlag };
}

/** Returns the kinds of names that a command takes as its argument at `position`. */
function findArgumentKinds(usage: string, position: number): readonly (NameKind | undefined)[] {
  // A new object has no name yet, Compose has names of its own, and `top` has several forms.
  if (/^(compose|top) |^\w+ create /.test(usage)) return [];
  const placeholders = usage
    .split(" ")
    .filter((word) => !/^([a-z-]+|\[options\])$/.test(word) && word !== "[OPTIONS]");
  const last = placeholders.at(-1) ?? "";
  const placeholder = placeholders[position] ?? (last.includes("...") ? last : "");
  return [...new Set(placeholder.split(/\W+/).map((word) => PLACEHOLDERS.get(word)))];
}

/** Returns the sorted candidates with the specified prefix. Flags match with one or two dashes. */
function filterByPrefix(
  all: readonly CompletionCandidate[],
  start: string,
): readonly CompletionCandidate[] {
  const dash = start.startsWith("--") ? "-" : "";
  return all
    .map(({ word, help }) => ({ word: dash + word, help }))
    .filter(({ word }) => word.startsWith(start))
    .sort((a, b) => (a.word < b.word ? -1 : 1));
}

type NameKind = keyof typeof SOURCES | "context";

/** Returns the names that start with the prefix. After any failure, it returns none. */
async function listNames(kind: NameKind, query: NameQuery): Promise<readonly string[]> {
  try {
    const names =
      kind === "context" ? await listContexts(query.terminal.env) : await ask(kind, query);
    return names
      .filter((name) => name.startsWith(query.prefix) && PLAIN_NAME.test(name))
      .slice(0, MAX_NAMES);
  } catch (error) {
    crashOnBug(error);
    return [];
  }
}

async function ask(kind: keyof typeof SOURCES, query: NameQuery): Promise<readonly string[]> {
  using client = await createClientFromFlags(query.flags, query.terminal);
  return await SOURCES[kind](client, query);
}

function listObjects(path: string, stale = false): NameSource {
  return async (client, { signal }) => {
    const { body } = await client.ask("GET", path, { query: { stale }, signal });
    const objects: readonly NamedObject[] = JSON.parse(body.toString());
    return objects.map(({ Spec, Name, Node }) => Spec?.Name ?? Name ?? Node ?? "");
  };
}

async function listKeys(client: Client, query: NameQuery): Promise<readonly string[]> {
  const { prefix, signal } = query;
  const options = { query: { keys: true, separator: "/", stale: true }, signal };
  const { body } = await client.ask("GET", buildKvUrlPath(prefix), options);
  const keys: readonly string[] = JSON.parse(body.toString());
  const [first = ""] = keys;
  // A shell ends the word after a single candidate, so a lone folder is replaced by its contents.
  const isLoneFolder = keys.length === 1 && first.endsWith("/") && first !== prefix;
  return isLoneFolder ? listKeys(client, { ...query, prefix: first }) : keys;
}

async function listContexts(env: Environment): Promise<readonly string[]> {
  return [DEFAULT_CONTEXT, ...Object.keys((await readContexts(env)).contexts)];
}
