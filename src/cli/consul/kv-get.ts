import { HistoryClient, KvClient, type KvPage, type KvPair } from "../../api/client/index.ts";
import { formatDurationMs } from "../../lib/util/duration.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, printJson, printResult, withApiClient } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";
import { explainEmptyPrefix } from "../hidden-by-acls.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";

export const kvGetCommand: Command = {
  usage: "kv get [options] [KEY_OR_PREFIX]",
  writes: false,
  help: `Prints the value of a key, byte for byte. It is an error if the key does not exist.

    $ kvorum kv get config/limit

Use -detailed for its metadata, -recurse for all keys with this prefix, and -keys for their names only:

    $ kvorum kv get -recurse config/
    $ kvorum kv get -keys config/`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "after", kind: "string", help: "With -recurse or -keys, starts after this key." },
    {
      name: "at",
      kind: "string",
      help: "Reads as of an index, an RFC 3339 time, or an age such as 10m.",
    },
    { name: "base64", kind: "bool", help: "Prints values in base64." },
    {
      name: "detailed",
      kind: "bool",
      help: "Also prints the indexes, flags, session and lifetime.",
    },
    JSON_FORMAT_FLAG,
    {
      name: "keys",
      kind: "bool",
      help: "Prints the names of the keys under the prefix, up to the next separator.",
    },
    { name: "limit", kind: "uint", help: "With -recurse or -keys, prints at most this many keys." },
    NAMESPACE_FLAG,
    { name: "recurse", kind: "bool", help: "Prints all keys under the prefix with their values." },
    {
      name: "separator",
      kind: "string",
      help: 'Separator at which -keys truncates key names. Defaults to "/"; use "" to list full keys.',
    },
  ],
  async run(flags, terminal) {
    const many = flags.bool("recurse") || flags.bool("keys");
    const key = (flags.rest[0] ?? "").replace(/^\//, "");
    if (key === "" && !many) return failCommand(terminal, "Error! Missing KEY argument");
    if (isPaged(flags) && !many)
      return failCommand(terminal, "Use -limit and -after with -recurse or -keys");
    const isJson = wantsJson(flags);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error querying Consul agent" },
      async (client) => {
        const kv = new KvClient(client);
        const history = flags.has("at") ? new HistoryClient(client) : undefined;
        if (many) {
          const count = history
            ? await printPastPrefix(history, key, flags, terminal)
            : await printPrefix(kv, key, flags, terminal);
          if (count === 0) await explainEmptyPrefix(client, terminal, key);
          return 0;
        }
        const pair = history
          ? await history.get(key, flags.string("at"))
          : (await kv.get(key, { expiry: flags.bool("detailed") })).value;
        if (pair === undefined) return failCommand(terminal, `Error! No key exists at: ${key}`);
        if (isJson) return printResult({ flags, terminal }, toJson(pair), []);
        const expiry = pair.expiresAfter === undefined ? undefined : await kv.expiry(key);
        if (expiry) terminal.print(`ExpiresIn        ${formatDurationMs(expiry.remainingMs)}`);
        if (flags.bool("detailed")) printDetails(pair, flags, terminal);
        else printValue("", pair, flags, terminal);
        return 0;
      },
    );
  },
};

function isPaged(flags: FlagSet): boolean {
  return flags.has("limit") || flags.has("after");
}

/** Prints the keys under a prefix, or one page of them, and returns their number. */
function printPrefix(
  kv: KvClient,
  key: string,
  flags: FlagSet,
  terminal: Terminal,
): Promise<number> {
  const page = { limit: flags.number("limit") ?? 0, after: flags.string("after") };
  if (flags.bool("keys")) {
    const separator = flags.string("separator", "/");
    const names = isPaged(flags)
      ? streamPage(kv.keysPage(key, separator, page), terminal)
      : kv.streamKeys(key, separator);
    return printKeys(names, wantsJson(flags), terminal);
  }
  const expiry = flags.bool("detailed");
  const pairs = isPaged(flags)
    ? streamPage(kv.listPage(key, { ...page, expiry }), terminal)
    : kv.streamList(key, { expiry });
  return printAll(pairs, flags, terminal);
}

/** Like `printPrefix`, but as of the point in `-at`. */
async function printPastPrefix(
  history: HistoryClient,
  prefix: string,
  flags: FlagSet,
  terminal: Terminal,
): Promise<number> {
  const pairs = await history.list(prefix, flags.string("at"));
  const after = Buffer.from(flags.string("after"));
  const selectPage = <T>(
    all: readonly T[],
    getKey: (row: T) => string,
  ): AsyncIterable<readonly T[]> => {
    const rows = all.filter((row) => after.compare(Buffer.from(getKey(row))) < 0);
    const value = rows.slice(0, Number(flags.big("limit") || rows.length));
    const next = value.length < rows.length ? value.map(getKey).at(-1) : undefined;
    return streamPage(Promise.resolve({ value, next }), terminal);
  };
  if (!flags.bool("keys"))
    return printAll(
      selectPage(pairs, ({ key }) => key),
      flags,
      terminal,
    );
  const separator = flags.string("separator", "/");
  const names = pairs.map(({ key }) => {
    const end = separator === "" ? -1 : key.indexOf(separator, prefix.length);
    return end < 0 ? key : key.slice(0, end + separator.length);
  });
  return printKeys(selectPage([...new Set(names)], String), wantsJson(flags), terminal);
}

/** Yields the rows of a page, and then says on standard error how to get the next one. */
async function* streamPage<T>(
  page: Promise<Pick<KvPage<T>, "value" | "next">>,
  terminal: Terminal,
): AsyncGenerator<readonly T[]> {
  const { value, next } = await page;
  yield value;
  if (next !== undefined) terminal.error("More keys follow. Pass the last one as -after");
}

function toJson(pair: KvPair): JsonObject {
  return {
    Key: pair.key,
    Value: pair.value.toString("base64"),
    Flags: pair.flags,
    Session: pair.session,
    LockIndex: pair.lockIndex,
    CreateIndex: pair.createIndex,
    ModifyIndex: pair.modifyIndex,
    ExpiresAfter: pair.expiresAfter,
  };
}

/** Prints key names, and returns their number. */
async function printKeys(
  batches: AsyncIterable<readonly string[]>,
  isJson: boolean,
  terminal: Terminal,
): Promise<number> {
  const listed: string[] = [];
  let count = 0;
  for await (const names of batches) {
    count += names.length;
    for (const name of names)
      if (isJson) listed.push(name);
      else terminal.print(name);
  }
  if (isJson) printJson(listed, terminal);
  return count;
}

/** Prints keys with their values, and returns their number. */
async function printAll(
  batches: AsyncIterable<readonly KvPair[]>,
  flags: FlagSet,
  terminal: Terminal,
): Promise<number> {
  const listed: JsonObject[] = [];
  let count = 0;
  for await (const pairs of batches)
    for (const pair of pairs) {
      if (wantsJson(flags)) listed.push(toJson(pair));
      else if (!flags.bool("detailed")) printValue(`${pair.key}:`, pair, flags, terminal);
      else {
        if (count > 0) terminal.print("");
        printDetails(pair, flags, terminal);
      }
      count += 1;
    }
  if (wantsJson(flags)) printJson(listed, terminal);
  return count;
}

/** Writes the value as raw bytes, because it may be binary. */
function printValue(prefix: string, { value }: KvPair, flags: FlagSet, terminal: Terminal): void {
  terminal.write(
    Buffer.concat([
      Buffer.from(prefix),
      flags.bool("base64") ? Buffer.from(value.toString("base64")) : value,
      Buffer.from("\n"),
    ]),
  );
}

function printDetails(pair: KvPair, flags: FlagSet, terminal: Terminal): void {
  const rows: readonly (readonly [string, string])[] = [
    ["CreateIndex", String(pair.createIndex)],
    ["Flags", String(pair.flags)],
    ["Key", pair.key],
    ["LockIndex", String(pair.lockIndex)],
    ["ModifyIndex", String(pair.modifyIndex)],
    ["Session", pair.session === "" ? "-" : pair.session],
  ];
  if (pair.expiresAfter !== undefined) terminal.print(`ExpiresAfter     ${pair.expiresAfter}`);
  for (const [name, value] of rows) terminal.print(`${name.padEnd(17)}${value}`);
  if (pair.value.length === 0) terminal.print("Value");
  else printValue("Value            ", pair, flags, terminal);
}
