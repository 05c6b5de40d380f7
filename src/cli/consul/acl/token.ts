import { parseJsonTime } from "../../../lib/platform/index.ts";
import { isJsonArray, isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import { asking, refused } from "../../asking.ts";
import type { Command } from "../../command.ts";
import type { FlagSpec } from "../../flags.ts";
import { secretOf } from "../../input.ts";
import { GRANT_FLAGS, grantsNothing, grantsOf, ROLE_FLAGS } from "./grants.ts";
import { API, deleteCommand, found, ID_FLAG, type Kind, listCommand, readCommand, writeRow } from "./rows.ts";
import { grantLines, isJson, type Line, metaLines, OUTPUT_FLAGS, printJson, printRow, textOf } from "./shown.ts";

/** `2026-12-21 05:09:09.922077038 +0000 UTC`, as Go prints a time. */
function goTimeOf(text: string): string {
  return Number.isNaN(parseJsonTime(text)) ? text : text.replace("T", " ").replace("Z", " +0000 UTC");
}

export const TOKEN: Kind = {
  word: "token",
  name: "token",
  one: "/v1/acl/token",
  all: "/v1/acl/tokens",
  key: "AccessorID",
  listedBy: "ID",
  shown: {
    width: 18,
    lines: (row, { meta, listed }) => {
      const some = (label: string, name: string, show = textOf): readonly Line[] => (row[name] === undefined ? [] : [[label, show(row[name])]]);
      return [
        ["AccessorID", textOf(row["AccessorID"])],
        ...(listed ? [] : some("SecretID", "SecretID")),
        ["Description", textOf(row["Description"])],
        ["Local", textOf(row["Local"])],
        ...some("Auth Method", "AuthMethod"),
        ["Create Time", goTimeOf(textOf(row["CreateTime"]))],
        ...some("Expiration Time", "ExpirationTime", (value) => goTimeOf(textOf(value))),
        ...(listed ? [["Legacy", String(row["Legacy"] === true)] as const] : []),
        ...metaLines(row, meta),
        ...grantLines(row),
        ...(listed ? [] : some("Rules", "Rules")),
      ];
    },
  },
};

const WHAT: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  ...GRANT_FLAGS,
  ...ROLE_FLAGS,
  { name: "description", kind: "string", help: "What the token is for." },
];

/** Tokens have no names: each is printed as one of its own, with a blank line behind it. */
export const tokenList = listCommand(TOKEN, (rows, output) => {
  if (isJson(output.flags)) return printJson([...rows], output.terminal);
  const listed = { ...TOKEN.shown, lines: (row: JsonObject) => TOKEN.shown.lines(row, { meta: output.flags.bool("meta"), listed: true }) };
  for (const row of rows) printRow(row, listed, output);
});
export const tokenRead = readCommand(TOKEN, [{ name: "self", kind: "bool", help: "Prints the token that the request carries." }], (flags) =>
  flags.bool("self") ? "/v1/acl/token/self" : undefined,
);
export const tokenDelete = deleteCommand(TOKEN);

export const tokenCreate: Command = {
  usage: "acl token create [options]",
  help: `Creates a token.

    $ kvorum acl token create -description "for web" -policy-name web
    $ kvorum acl token create -service-identity web -expires-ttl 2h`,
  api: API,
  flags: [
    ...WHAT,
    { name: "accessor", kind: "string", help: "AccessorID to give it, a UUID." },
    { name: "secret", kind: "string", help: "SecretID to give it, a UUID, @FILE, or - for standard input." },
    { name: "local", kind: "bool", help: "Makes it valid in this datacenter alone." },
    { name: "expires-ttl", kind: "string", value: "duration", help: "How long it is valid, from 1m to 24h. For ever when not given." },
  ],
  async run(flags, terminal) {
    const grants = grantsOf(flags);
    if (grantsNothing(grants)) {
      return refused(
        terminal,
        "Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once",
      );
    }
    const body = async (): Promise<JsonObject> => ({
      ...(flags.has("accessor") ? { AccessorID: flags.string("accessor") } : {}),
      ...(flags.has("secret") ? { SecretID: await secretOf(flags.string("secret"), terminal) } : {}),
      ...(flags.has("expires-ttl") ? { ExpirationTTL: flags.string("expires-ttl") } : {}),
      Description: flags.string("description"),
      Local: flags.bool("local"),
      ...grants,
    });
    return asking({ flags, terminal, fault: "Failed to create new token" }, async (client) =>
      writeRow(client, TOKEN, { path: TOKEN.one, body: await body() }, { flags, terminal }),
    );
  },
};

/** Lists that a flag of their own joins with what the token has. */
const MERGED = {
  Policies: "merge-policies",
  Roles: "merge-roles",
  ServiceIdentities: "merge-service-identities",
  NodeIdentities: "merge-node-identities",
} as const;

export const tokenUpdate: Command = {
  usage: "acl token update -id ID [options]",
  help: `Changes a token. It grants what the flags say then, and nothing else, unless they are merged.

    $ kvorum acl token update -id 2ca6a8ee -merge-policies -policy-name readers`,
  api: API,
  flags: [
    ...WHAT,
    ID_FLAG(TOKEN),
    ...Object.values(MERGED).map(
      (name): FlagSpec => ({ name, kind: "bool", help: `Adds to the token's ${name.slice(6).replaceAll("-", " ")} instead of replacing them.` }),
    ),
  ],
  async run(flags, terminal) {
    if (flags.string("id") === "") return refused(terminal, "Cannot update a token without specifying the -id parameter");
    return found({ flags, terminal }, TOKEN, async (client, key) => {
      const path = `${TOKEN.one}/${key}`;
      const now = await client.json("GET", path);
      const before: JsonObject = isJsonObject(now) ? now : {};
      const grants = Object.entries(grantsOf(flags)).map(([name, given]) => {
        const kept = flags.bool(MERGED[name as keyof typeof MERGED]) ? before[name] : undefined;
        return [name, [...(kept !== undefined && isJsonArray(kept) ? kept : []), ...(given as readonly JsonObject[])]];
      });
      const body = { Description: flags.string("description", textOf(before["Description"])), Local: before["Local"] ?? false, ...Object.fromEntries(grants) };
      return writeRow(client, TOKEN, { path, body }, { flags, terminal });
    });
  },
};

export const tokenClone: Command = {
  usage: "acl token clone -id ID [options]",
  help: "Creates a token that may do the same as another one.",
  api: API,
  flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG, ID_FLAG(TOKEN), { name: "description", kind: "string", help: "What it is for; as the other one when not given." }],
  async run(flags, terminal) {
    if (flags.string("id") === "") return refused(terminal, "Cannot clone a token without specifying the -id parameter");
    return found({ flags, terminal }, TOKEN, (client, key) =>
      writeRow(client, TOKEN, { path: `${TOKEN.one}/${key}/clone`, body: { Description: flags.string("description") } }, { flags, terminal }),
    );
  },
};
