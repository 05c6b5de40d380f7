import { parseJsonTime } from "../../../lib/platform/index.ts";
import { asJsonObjects, type JsonObject } from "../../../lib/util/json.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import { readSecretArgument } from "../../input.ts";
import {
  type AclFieldLine,
  formatAclGrantLines,
  formatAclMetadataLines,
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
  type AclResourceKind,
  createAclCreateCommand,
  createAclDeleteCommand,
  createAclListCommand,
  createAclReadCommand,
  createAclUpdateCommand,
  requireFlag,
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
  ...ACL_GRANT_FLAGS,
  ...ROLE_FLAGS,
  { name: "description", kind: "string", help: "Description of the token." },
];

export const tokenListCommand = createAclListCommand(TOKEN_RESOURCE_KIND);
export const tokenReadCommand = createAclReadCommand(
  TOKEN_RESOURCE_KIND,
  [
    { name: "self", kind: "bool", help: "Prints the token used for the request." },
    { name: "expanded", kind: "bool", help: "Also prints the rules of all the token's policies." },
  ],
  (flags) => (flags.bool("self") ? "/v1/acl/token/self" : undefined),
);
export const tokenDeleteCommand = createAclDeleteCommand(TOKEN_RESOURCE_KIND);

export const tokenCreateCommand = createAclCreateCommand(TOKEN_RESOURCE_KIND, {
  usage: "acl token create [options]",
  help: `Creates a token.

    $ kvorum acl token create -description "for web" -policy-name web
    $ kvorum acl token create -service-identity web -expires-ttl 2h`,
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
  validate: (flags) =>
    areGrantsEmpty(buildAclGrants(flags))
      ? "Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once"
      : undefined,
  buildBody: async (flags, _kept, terminal) => ({
    ...(flags.has("accessor") ? { AccessorID: flags.string("accessor") } : {}),
    ...(flags.has("secret")
      ? { SecretID: await readSecretArgument(flags.string("secret"), terminal) }
      : {}),
    ...(flags.has("expires-ttl") ? { ExpirationTTL: flags.string("expires-ttl") } : {}),
    Description: flags.string("description"),
    Local: flags.bool("local"),
    ...buildAclGrants(flags),
  }),
});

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

export const tokenUpdateCommand = createAclUpdateCommand(TOKEN_RESOURCE_KIND, {
  usage: "acl token update -id ID [options]",
  help: "Updates a token. Its policies, roles and identities are replaced with the specified ones unless a -merge or -append flag is set.\n\n    $ kvorum acl token update -id 2ca6a8ee -merge-policies -policy-name readers",
  flags: [
    ...TOKEN_FLAGS,
    ...APPEND_FLAGS,
    ...Object.values(MERGE_FLAGS).map(
      (name): FlagSpec => ({
        name,
        kind: "bool",
        help: `Adds to the token's ${name.slice(6).replaceAll("-", " ")} instead of replacing them.`,
      }),
    ),
  ],
  validate: requireFlag("id", "update a token"),
  buildBody: (flags, kept) => ({
    Description: flags.string("description", toDisplayText(kept["Description"])),
    Local: kept["Local"] ?? false,
    ...getTemplatedPolicies(kept),
    ...buildUpdatedGrants(kept, flags),
  }),
});

export const tokenCloneCommand = createAclUpdateCommand(TOKEN_RESOURCE_KIND, {
  usage: "acl token clone -id ID [options]",
  help: "Creates a token with the same permissions as an existing token.",
  flags: [
    {
      name: "description",
      kind: "string",
      help: "Description of the new token. Defaults to that of the original.",
    },
  ],
  action: "/clone",
  validate: requireFlag("id", "clone a token"),
  buildBody: (flags) => ({ Description: flags.string("description") }),
});
