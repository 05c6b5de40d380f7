import { parseJsonTime } from "../../../lib/platform/index.ts";
import { asJsonObjects, isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import type { Command } from "../../command.ts";
import { failCommand, withApiClient } from "../../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import { readSecretArgument } from "../../input.ts";
import {
  type AclFieldLine,
  formatAclGrantLines,
  formatAclMetadataLines,
  isJsonFormat,
  OUTPUT_FLAGS,
  printAclResource,
  printJson,
  toDisplayText,
} from "./format.ts";
import {
  ACL_GRANT_FLAGS,
  areGrantsEmpty,
  buildAclGrants,
  getTemplatedPolicies,
  ROLE_FLAGS,
  TEMPLATE_VARIABLE_FLAG,
} from "./grants.ts";
import {
  ACL_API_FLAGS,
  type AclResourceKind,
  createAclDeleteCommand,
  createAclListCommand,
  createAclReadCommand,
  createIdFlags,
  withResourceKey,
  writeAclResource,
} from "./resources.ts";

/** Formats a timestamp as Go does, such as `2026-12-21 05:09:09.922077038 +0000 UTC`. */
function formatGoTimestamp(text: string): string {
  return Number.isNaN(parseJsonTime(text))
    ? text
    : text.replace("T", " ").replace("Z", " +0000 UTC");
}

function formatPolicyRules({ Name, Rules }: JsonObject): readonly string[] {
  const rules = toDisplayText(Rules).trim().split("\n");
  return [`${toDisplayText(Name)}:`, ...rules.map((line) => `   ${line}`)];
}

export const TOKEN_RESOURCE_KIND: AclResourceKind = {
  subcommand: "token",
  name: "token",
  itemPath: "/v1/acl/token",
  listPath: "/v1/acl/tokens",
  key: "AccessorID",
  listedBy: "ID",
  layout: {
    width: 18,
    lines: (row, { meta, listed }) => {
      const optionalLine = (
        label: string,
        name: string,
        show = toDisplayText,
      ): readonly AclFieldLine[] => (row[name] === undefined ? [] : [[label, show(row[name])]]);
      return [
        ["AccessorID", toDisplayText(row["AccessorID"])],
        ...(listed ? [] : optionalLine("SecretID", "SecretID")),
        ["Description", toDisplayText(row["Description"])],
        ["Local", toDisplayText(row["Local"])],
        ...optionalLine("Auth Method", "AuthMethod"),
        ["Create Time", formatGoTimestamp(toDisplayText(row["CreateTime"]))],
        ...optionalLine("Expiration Time", "ExpirationTime", (value) =>
          formatGoTimestamp(toDisplayText(value)),
        ),
        ...(listed ? [["Legacy", String(row["Legacy"] === true)] as const] : []),
        ...formatAclMetadataLines(row, meta),
        ...formatAclGrantLines(row),
        ["Expanded Policies", asJsonObjects(row["ExpandedPolicies"]).flatMap(formatPolicyRules)],
        ...(listed ? [] : optionalLine("Rules", "Rules")),
      ];
    },
  },
};

const TOKEN_FLAGS: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  ...ACL_GRANT_FLAGS,
  ...ROLE_FLAGS,
  { name: "description", kind: "string", help: "Description of the token." },
];

/** Tokens have no names, so the list separates them with blank lines instead of headings. */
export const tokenListCommand = createAclListCommand(TOKEN_RESOURCE_KIND, (rows, output) => {
  if (isJsonFormat(output.flags)) return printJson([...rows], output.terminal);
  const listed = {
    ...TOKEN_RESOURCE_KIND.layout,
    lines: (row: JsonObject) =>
      TOKEN_RESOURCE_KIND.layout.lines(row, { meta: output.flags.bool("meta"), listed: true }),
  };
  for (const row of rows) printAclResource(row, listed, output);
});
export const tokenReadCommand = createAclReadCommand(
  TOKEN_RESOURCE_KIND,
  [
    { name: "self", kind: "bool", help: "Prints the token used for the request." },
    { name: "expanded", kind: "bool", help: "Also prints the rules of all the token's policies." },
  ],
  (flags) => (flags.bool("self") ? "/v1/acl/token/self" : undefined),
);
export const tokenDeleteCommand = createAclDeleteCommand(TOKEN_RESOURCE_KIND);

export const tokenCreateCommand: Command = {
  usage: "acl token create [options]",
  help: `Creates a token.

    $ kvorum acl token create -description "for web" -policy-name web
    $ kvorum acl token create -service-identity web -expires-ttl 2h`,
  api: ACL_API_FLAGS,
  flags: [
    ...TOKEN_FLAGS,
    {
      name: "accessor",
      kind: "string",
      help: "AccessorID to assign to the token. Must be a UUID.",
    },
    {
      name: "secret",
      kind: "string",
      help: "SecretID to assign to the token: a UUID, @FILE, or - for standard input.",
    },
    { name: "local", kind: "bool", help: "Creates a token that is valid only in this datacenter." },
    {
      name: "expires-ttl",
      kind: "string",
      value: "duration",
      help: "Lifetime of the token, at least 1m. By default, the token does not expire.",
    },
  ],
  async run(flags, terminal) {
    const grants = buildAclGrants(flags);
    if (areGrantsEmpty(grants)) {
      return failCommand(
        terminal,
        "Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once",
      );
    }
    const body = async (): Promise<JsonObject> => ({
      ...(flags.has("accessor") ? { AccessorID: flags.string("accessor") } : {}),
      ...(flags.has("secret")
        ? { SecretID: await readSecretArgument(flags.string("secret"), terminal) }
        : {}),
      ...(flags.has("expires-ttl") ? { ExpirationTTL: flags.string("expires-ttl") } : {}),
      Description: flags.string("description"),
      Local: flags.bool("local"),
      ...grants,
    });
    return withApiClient(
      { flags, terminal, errorPrefix: "Failed to create new token" },
      async (client) =>
        writeAclResource(
          client,
          TOKEN_RESOURCE_KIND,
          { path: TOKEN_RESOURCE_KIND.itemPath, body: await body() },
          { flags, terminal },
        ),
    );
  },
};

/** Maps each list field to the flag that merges it with the token's existing values. */
const MERGE_FLAGS = {
  Policies: "merge-policies",
  Roles: "merge-roles",
  ServiceIdentities: "merge-service-identities",
  NodeIdentities: "merge-node-identities",
  TemplatedPolicies: "merge-templated-policies",
} as const;

const APPEND_PREFIX = "append-";
const APPEND_FLAGS = [...ACL_GRANT_FLAGS, ...ROLE_FLAGS]
  .filter((flag) => flag !== TEMPLATE_VARIABLE_FLAG)
  .map((flag) => ({
    ...flag,
    name: `${APPEND_PREFIX}${flag.name}`,
    help: `Like -${flag.name}, but adds to the token's existing grants.`,
  }));

/**
 * Returns the token's updated policies, roles and identities. If any -append flag is used, each
 * list keeps its existing entries unless another flag replaces that list.
 */
function buildUpdatedGrants(before: JsonObject, flags: FlagSet): JsonObject {
  const specified = buildAclGrants(flags);
  const appended = buildAclGrants(flags, APPEND_PREFIX);
  const isAppending = !areGrantsEmpty(appended);
  const lists = Object.entries(MERGE_FLAGS)
    .filter(([field]) => field in specified || field in appended)
    .map(([field, mergeFlag]) => {
      const replacements = asJsonObjects(specified[field]);
      const keepsExisting = flags.bool(mergeFlag) || (isAppending && replacements.length === 0);
      const existing = keepsExisting ? asJsonObjects(before[field]) : [];
      return [field, [...existing, ...replacements, ...asJsonObjects(appended[field])]];
    });
  return Object.fromEntries(lists);
}

export const tokenUpdateCommand: Command = {
  usage: "acl token update -id ID [options]",
  help: "Updates a token. Its policies, roles and identities are replaced with the specified ones unless a -merge or -append flag is set.\n\n    $ kvorum acl token update -id 2ca6a8ee -merge-policies -policy-name readers",
  api: ACL_API_FLAGS,
  flags: [
    ...TOKEN_FLAGS,
    ...createIdFlags(TOKEN_RESOURCE_KIND),
    ...APPEND_FLAGS,
    ...Object.values(MERGE_FLAGS).map(
      (name): FlagSpec => ({
        name,
        kind: "bool",
        help: `Adds to the token's ${name.slice(6).replaceAll("-", " ")} instead of replacing them.`,
      }),
    ),
  ],
  async run(flags, terminal) {
    if (flags.string("id") === "")
      return failCommand(terminal, "Cannot update a token without specifying the -id parameter");
    return withResourceKey({ flags, terminal }, TOKEN_RESOURCE_KIND, async (client, key) => {
      const path = `${TOKEN_RESOURCE_KIND.itemPath}/${key}`;
      const current = await client.json("GET", path);
      const before: JsonObject = isJsonObject(current) ? current : {};
      const body = {
        Description: flags.string("description", toDisplayText(before["Description"])),
        Local: before["Local"] ?? false,
        ...getTemplatedPolicies(before),
        ...buildUpdatedGrants(before, flags),
      };
      return writeAclResource(client, TOKEN_RESOURCE_KIND, { path, body }, { flags, terminal });
    });
  },
};

export const tokenCloneCommand: Command = {
  usage: "acl token clone -id ID [options]",
  help: "Creates a token with the same permissions as an existing token.",
  api: ACL_API_FLAGS,
  flags: [
    ...OUTPUT_FLAGS,
    NAMESPACE_FLAG,
    ...createIdFlags(TOKEN_RESOURCE_KIND),
    {
      name: "description",
      kind: "string",
      help: "Description of the new token. Defaults to that of the original.",
    },
  ],
  async run(flags, terminal) {
    if (flags.string("id") === "")
      return failCommand(terminal, "Cannot clone a token without specifying the -id parameter");
    return withResourceKey({ flags, terminal }, TOKEN_RESOURCE_KIND, (client, key) =>
      writeAclResource(
        client,
        TOKEN_RESOURCE_KIND,
        {
          path: `${TOKEN_RESOURCE_KIND.itemPath}/${key}/clone`,
          body: { Description: flags.string("description") },
        },
        { flags, terminal },
      ),
    );
  },
};
