import { parseJsonFile } from "../../../lib/util/encoding/json-parse.ts";
import { indentJson, isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import type { Command, Terminal } from "../../command.ts";
import { failCommand, withApiClient } from "../../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import { readTextArgument } from "../../input.ts";
import { formatAclMetadataLines, OUTPUT_FLAGS, toDisplayText } from "./format.ts";
import {
  ACL_API_FLAGS,
  type AclResourceKind,
  createAclDeleteCommand,
  createAclListCommand,
  createAclReadCommand,
  createIdFlag,
  createNameFlag,
  withResourceKey,
  writeAclResource,
} from "./resources.ts";

const METHOD: AclResourceKind = {
  subcommand: "auth-method",
  name: "auth method",
  itemPath: "/v1/acl/auth-method",
  listPath: "/v1/acl/auth-methods",
  key: "Name",
  listedBy: "Name",
  layout: {
    width: 15,
    lines: (row, { meta, listed }) => {
      const optionalLine = (label: string, name: string) =>
        toDisplayText(row[name]) === "" ? [] : [[label, toDisplayText(row[name])] as const];
      return [
        ...(listed ? [] : [["Name", toDisplayText(row["Name"])] as const]),
        ["Type", toDisplayText(row["Type"])],
        ...optionalLine("DisplayName", "DisplayName"),
        ["Description", toDisplayText(row["Description"])],
        ...(listed
          ? []
          : [
              ...optionalLine("MaxTokenTTL", "MaxTokenTTL"),
              ...optionalLine("TokenLocality", "TokenLocality"),
            ]),
        ...formatAclMetadataLines(row, meta),
        ...(listed
          ? []
          : [["Config", indentJson(writeJson(row["Config"] ?? null), "  ")] as const]),
      ];
    },
  },
};
const RULE: AclResourceKind = {
  subcommand: "binding-rule",
  name: "binding rule",
  itemPath: "/v1/acl/binding-rule",
  listPath: "/v1/acl/binding-rules",
  key: "ID",
  listedBy: "ID",
  layout: {
    width: 14,
    lines: (row, { meta, listed }) => [
      ...(listed ? [] : [["ID", toDisplayText(row["ID"])] as const]),
      ...["AuthMethod", "Description", "BindType", "BindName", "Selector"].map(
        (name) => [name, toDisplayText(row[name])] as const,
      ),
      ...formatAclMetadataLines(row, meta),
    ],
  },
};

export const authMethodListCommand = createAclListCommand(METHOD);
export const authMethodReadCommand = createAclReadCommand(METHOD);
export const authMethodDeleteCommand = createAclDeleteCommand(METHOD);
export const bindingRuleListCommand = createAclListCommand(RULE);
export const bindingRuleReadCommand = createAclReadCommand(RULE);
export const bindingRuleDeleteCommand = createAclDeleteCommand(RULE);

const METHOD_FLAGS: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  createNameFlag(METHOD),
  {
    name: "config",
    kind: "string",
    help: "Type-specific configuration as JSON. Use @FILE to read a file, or - for standard input.",
  },
  { name: "description", kind: "string", help: "Description of the auth method." },
  { name: "display-name", kind: "string", help: "Human-readable name of the auth method." },
  {
    name: "max-token-ttl",
    kind: "string",
    value: "duration",
    help: "Lifetime of tokens created by login, at least 1m.",
  },
  {
    name: "token-locality",
    kind: "string",
    help: "Scope of the created tokens: local, or global for all datacenters.",
  },
];

export const authMethodCreateCommand: Command = {
  usage: "acl auth-method create -name NAME -type TYPE [options]",
  help: "Creates an auth method of type jwt or kubernetes.\n\n    $ kvorum acl auth-method create -name staff -type jwt -config @staff.json",
  api: ACL_API_FLAGS,
  flags: [
    ...METHOD_FLAGS,
    { name: "type", kind: "string", help: "Type of the auth method: jwt or kubernetes." },
  ],
  async run(flags, terminal) {
    if (flags.string("type") === "") return failCommand(terminal, "Missing required '-type' flag");
    if (flags.string("name") === "") return failCommand(terminal, "Missing required '-name' flag");
    return withApiClient(
      { flags, terminal, errorPrefix: "Failed to create new auth method" },
      async (client) =>
        writeAclResource(
          client,
          METHOD,
          {
            path: METHOD.itemPath,
            body: { Type: flags.string("type"), ...(await buildMethodBody(flags, terminal, {})) },
          },
          { flags, terminal },
        ),
    );
  },
};

export const authMethodUpdateCommand: Command = {
  usage: "acl auth-method update -name NAME [options]",
  help: "Updates an auth method. Unspecified fields keep their values unless -no-merge is set.",
  api: ACL_API_FLAGS,
  flags: [
    ...METHOD_FLAGS,
    { name: "no-merge", kind: "bool", help: "Replaces everything but the name and the type." },
  ],
  async run(flags, terminal) {
    if (flags.string("name") === "")
      return failCommand(
        terminal,
        "Cannot update an auth method without specifying the -name parameter",
      );
    return withResourceKey({ flags, terminal }, METHOD, async (client, key) => {
      const path = `${METHOD.itemPath}/${encodeURIComponent(key)}`;
      const current = await client.json("GET", path);
      const before: JsonObject = isJsonObject(current) ? current : {};
      const body = await buildMethodBody(flags, terminal, flags.bool("no-merge") ? {} : before);
      return writeAclResource(
        client,
        METHOD,
        { path, body: { Type: before["Type"] ?? "", ...body } },
        { flags, terminal },
      );
    });
  },
};

async function buildMethodBody(
  flags: FlagSet,
  terminal: Terminal,
  before: JsonObject,
): Promise<JsonObject> {
  const fromFlags = (flag: string, name: string): string =>
    flags.string(flag, toDisplayText(before[name]));
  const ttl = fromFlags("max-token-ttl", "MaxTokenTTL");
  return {
    Name: flags.string("name"),
    DisplayName: fromFlags("display-name", "DisplayName"),
    Description: fromFlags("description", "Description"),
    TokenLocality: fromFlags("token-locality", "TokenLocality"),
    ...(ttl === "" ? {} : { MaxTokenTTL: ttl }),
    Config: flags.has("config")
      ? parseJsonFile(await readTextArgument(flags.string("config"), terminal))
      : (before["Config"] ?? {}),
  };
}

const RULE_FLAGS: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  {
    name: "bind-name",
    kind: "string",
    help: "Name of the service, node or role to bind. To interpolate an identity attribute, write value.NAME in braces after a dollar sign.",
  },
  {
    name: "bind-type",
    kind: "string",
    help: "Type of binding: service, node, role, policy or templated-policy.",
  },
  {
    name: "bind-vars",
    kind: "string",
    help: "Variable of a templated-policy binding, as name=VALUE.",
  },
  { name: "description", kind: "string", help: "Description of the binding rule." },
  {
    name: "selector",
    kind: "string",
    help: "Expression that selects the identities the rule applies to. Defaults to all identities.",
  },
];
const RULE_FIELDS = {
  "bind-name": "BindName",
  "bind-type": "BindType",
  description: "Description",
  selector: "Selector",
} as const;

export const bindingRuleCreateCommand: Command = {
  usage: "acl binding-rule create -method NAME [options]",
  help: "Creates a binding rule, which defines the permissions granted by logging in with an auth method.\n\n    $ kvorum acl binding-rule create -method staff -bind-type role -bind-name deployers -selector 'value.team==web'",
  api: ACL_API_FLAGS,
  flags: [...RULE_FLAGS, { name: "method", kind: "string", help: "Name of the auth method." }],
  async run(flags, terminal) {
    if (flags.string("method") === "")
      return failCommand(terminal, "Missing required '-method' flag");
    const fromFlags = Object.fromEntries(
      Object.entries(RULE_FIELDS).map(([flag, name]) => [name, flags.string(flag)]),
    );
    return withApiClient(
      { flags, terminal, errorPrefix: "Failed to create new binding rule" },
      (client) =>
        writeAclResource(
          client,
          RULE,
          {
            path: RULE.itemPath,
            body: { AuthMethod: flags.string("method"), ...fromFlags, ...buildBindVars(flags, {}) },
          },
          { flags, terminal },
        ),
    );
  },
};

export const bindingRuleUpdateCommand: Command = {
  usage: "acl binding-rule update -id ID [options]",
  help: "Updates a binding rule. Unspecified fields keep their values unless -no-merge is set.",
  api: ACL_API_FLAGS,
  flags: [
    ...RULE_FLAGS,
    createIdFlag(RULE),
    { name: "no-merge", kind: "bool", help: "Replaces everything but the ID and the auth method." },
  ],
  async run(flags, terminal) {
    if (flags.string("id") === "")
      return failCommand(
        terminal,
        "Cannot update a binding rule without specifying the -id parameter",
      );
    return withResourceKey({ flags, terminal }, RULE, async (client, key) => {
      const path = `${RULE.itemPath}/${key}`;
      const current = await client.json("GET", path);
      const before: JsonObject = isJsonObject(current) && !flags.bool("no-merge") ? current : {};
      const fromFlags = Object.fromEntries(
        Object.entries(RULE_FIELDS).map(([flag, name]) => [
          name,
          flags.string(flag, toDisplayText(before[name])),
        ]),
      );
      return writeAclResource(
        client,
        RULE,
        { path, body: { ...fromFlags, ...buildBindVars(flags, before) } },
        { flags, terminal },
      );
    });
  },
};

/**
 * Builds a binding rule's `BindVars` from the `-bind-vars` flag. If the flag is not set, keeps the
 * value from the existing rule, `before`.
 */
function buildBindVars(flags: FlagSet, before: JsonObject): JsonObject {
  if (!flags.has("bind-vars")) return { BindVars: before["BindVars"] };
  const [name = "", ...value] = flags.string("bind-vars").split("=");
  return { BindVars: name === "" ? {} : { [name]: value.join("=") } };
}
