import { indentJson, isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import { parseJsonFile } from "../../../lib/util/json-parse.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import { asking, refused } from "../../asking.ts";
import type { Command, Terminal } from "../../command.ts";
import type { FlagSpec, Flags } from "../../flags.ts";
import { readTextArgument } from "../../input.ts";
import { API, deleteCommand, found, ID_FLAG, type Kind, listCommand, NAME_FLAG, readCommand, writeRow } from "./rows.ts";
import { metaLines, OUTPUT_FLAGS, textOf } from "./shown.ts";

const METHOD: Kind = {
  word: "auth-method",
  name: "auth method",
  one: "/v1/acl/auth-method",
  all: "/v1/acl/auth-methods",
  key: "Name",
  listedBy: "Name",
  shown: {
    width: 15,
    lines: (row, { meta, listed }) => {
      const some = (label: string, name: string) => (textOf(row[name]) === "" ? [] : [[label, textOf(row[name])] as const]);
      return [
        ...(listed ? [] : [["Name", textOf(row["Name"])] as const]),
        ["Type", textOf(row["Type"])],
        ...some("DisplayName", "DisplayName"),
        ["Description", textOf(row["Description"])],
        ...(listed ? [] : [...some("MaxTokenTTL", "MaxTokenTTL"), ...some("TokenLocality", "TokenLocality")]),
        ...metaLines(row, meta),
        ...(listed ? [] : [["Config", indentJson(writeJson(row["Config"] ?? null), "  ")] as const]),
      ];
    },
  },
};
const RULE: Kind = {
  word: "binding-rule",
  name: "binding rule",
  one: "/v1/acl/binding-rule",
  all: "/v1/acl/binding-rules",
  key: "ID",
  listedBy: "ID",
  shown: {
    width: 14,
    lines: (row, { meta, listed }) => [
      ...(listed ? [] : [["ID", textOf(row["ID"])] as const]),
      ...["AuthMethod", "Description", "BindType", "BindName", "Selector"].map((name) => [name, textOf(row[name])] as const),
      ...metaLines(row, meta),
    ],
  },
};

export const methodList = listCommand(METHOD);
export const methodRead = readCommand(METHOD);
export const methodDelete = deleteCommand(METHOD);
export const ruleList = listCommand(RULE);
export const ruleRead = readCommand(RULE);
export const ruleDelete = deleteCommand(RULE);

const OF_METHOD: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  NAME_FLAG(METHOD),
  { name: "config", kind: "string", help: "Settings of the type as JSON; @FILE for those of a file, - for standard input." },
  { name: "description", kind: "string", help: "What the method is for." },
  { name: "display-name", kind: "string", help: "How people call it." },
  { name: "max-token-ttl", kind: "string", value: "duration", help: "How long tokens from a login are valid, from 1m to 24h." },
  { name: "token-locality", kind: "string", help: "local, or global for tokens that are valid in all datacenters." },
];

export const methodCreate: Command = {
  usage: "acl auth-method create -name NAME -type TYPE [options]",
  help: `Creates an auth method: a way to log in, of type jwt or kubernetes.

    $ kvorum acl auth-method create -name staff -type jwt -config @staff.json`,
  api: API,
  flags: [...OF_METHOD, { name: "type", kind: "string", help: "jwt or kubernetes." }],
  async run(flags, terminal) {
    if (flags.string("type") === "") return refused(terminal, "Missing required '-type' flag");
    if (flags.string("name") === "") return refused(terminal, "Missing required '-name' flag");
    return asking({ flags, terminal, fault: "Failed to create new auth method" }, async (client) =>
      writeRow(client, METHOD, { path: METHOD.one, body: { Type: flags.string("type"), ...(await methodBody(flags, terminal, {})) } }, { flags, terminal }),
    );
  },
};

export const methodUpdate: Command = {
  usage: "acl auth-method update -name NAME [options]",
  help: "Changes an auth method. What no flag names stays as it is, unless -no-merge is given.",
  api: API,
  flags: [...OF_METHOD, { name: "no-merge", kind: "bool", help: "Replaces everything but the name and the type." }],
  async run(flags, terminal) {
    if (flags.string("name") === "") return refused(terminal, "Cannot update an auth method without specifying the -name parameter");
    return found({ flags, terminal }, METHOD, async (client, key) => {
      const path = `${METHOD.one}/${encodeURIComponent(key)}`;
      const now = await client.json("GET", path);
      const before: JsonObject = isJsonObject(now) ? now : {};
      const body = await methodBody(flags, terminal, flags.bool("no-merge") ? {} : before);
      return writeRow(client, METHOD, { path, body: { Type: before["Type"] ?? "", ...body } }, { flags, terminal });
    });
  },
};

async function methodBody(flags: Flags, terminal: Terminal, before: JsonObject): Promise<JsonObject> {
  const said = (flag: string, name: string): string => flags.string(flag, textOf(before[name]));
  const ttl = said("max-token-ttl", "MaxTokenTTL");
  return {
    Name: flags.string("name"),
    DisplayName: said("display-name", "DisplayName"),
    Description: said("description", "Description"),
    TokenLocality: said("token-locality", "TokenLocality"),
    ...(ttl === "" ? {} : { MaxTokenTTL: ttl }),
    Config: flags.has("config") ? parseJsonFile(await readTextArgument(flags.string("config"), terminal)) : (before["Config"] ?? {}),
  };
}

const OF_RULE: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  {
    name: "bind-name",
    kind: "string",
    help: "Name of the service, node or role. What the method knows of whoever logs in may stand in it, as value.NAME in braces behind a dollar sign.",
  },
  { name: "bind-type", kind: "string", help: "service, node or role." },
  { name: "description", kind: "string", help: "What the rule is for." },
  { name: "selector", kind: "string", help: "For whom the rule is; for all when not given." },
];
const RULE_FIELDS = { "bind-name": "BindName", "bind-type": "BindType", description: "Description", selector: "Selector" } as const;

export const ruleCreate: Command = {
  usage: "acl binding-rule create -method NAME [options]",
  help: `Creates a binding rule: what a login by an auth method grants.

    $ kvorum acl binding-rule create -method staff -bind-type role -bind-name deployers -selector 'value.team==web'`,
  api: API,
  flags: [...OF_RULE, { name: "method", kind: "string", help: "Name of the auth method." }],
  async run(flags, terminal) {
    if (flags.string("method") === "") return refused(terminal, "Missing required '-method' flag");
    const said = Object.fromEntries(Object.entries(RULE_FIELDS).map(([flag, name]) => [name, flags.string(flag)]));
    return asking({ flags, terminal, fault: "Failed to create new binding rule" }, (client) =>
      writeRow(client, RULE, { path: RULE.one, body: { AuthMethod: flags.string("method"), ...said } }, { flags, terminal }),
    );
  },
};

export const ruleUpdate: Command = {
  usage: "acl binding-rule update -id ID [options]",
  help: "Changes a binding rule. What no flag names stays as it is, unless -no-merge is given.",
  api: API,
  flags: [...OF_RULE, ID_FLAG(RULE), { name: "no-merge", kind: "bool", help: "Replaces everything but the ID and the auth method." }],
  async run(flags, terminal) {
    if (flags.string("id") === "") return refused(terminal, "Cannot update a binding rule without specifying the -id parameter");
    return found({ flags, terminal }, RULE, async (client, key) => {
      const path = `${RULE.one}/${key}`;
      const now = await client.json("GET", path);
      const before: JsonObject = isJsonObject(now) && !flags.bool("no-merge") ? now : {};
      const said = Object.fromEntries(Object.entries(RULE_FIELDS).map(([flag, name]) => [name, flags.string(flag, textOf(before[name]))]));
      return writeRow(client, RULE, { path, body: said }, { flags, terminal });
    });
  },
};
