import { buildKvUrlPath, type Client, type Environment } from "../../api/client/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { createClientFromFlags } from "../api-flags.ts";
import type { Terminal } from "../command.ts";
import { DEFAULT_CONTEXT, readContexts } from "../context/store.ts";
import type { FlagSet } from "../flags.ts";

/** Shells insert a candidate without quoting it, so names with other characters are left out. */
const PLAIN_NAME = /^[\p{L}\p{N}_./][\p{L}\p{N}_./@+,-]*$/u;
const MAX_NAMES = 1_000;

export interface NameQuery {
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

export type NameKind = keyof typeof SOURCES | "context";

/** Returns the names that start with the prefix. After any failure, it returns none. */
export async function listNames(kind: NameKind, query: NameQuery): Promise<readonly string[]> {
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
