import { asJsonObjects, type JsonObject } from "../../../lib/util/json.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";

const repeatableFlag = (name: string, help: string): FlagSpec => ({
  name,
  kind: "strings",
  value: "value",
  help: `${help} May be specified multiple times.`,
});

export const TEMPLATE_VARIABLE_FLAG: FlagSpec = {
  name: "var",
  kind: "string",
  help: "Variable of the policy template, as name:VALUE.",
};

/** Flags that attach policies and identities to a role or token. */
export const ACL_GRANT_FLAGS: readonly FlagSpec[] = [
  repeatableFlag("policy-id", "ID of a policy to grant."),
  repeatableFlag("policy-name", "Name of a policy to grant."),
  repeatableFlag(
    "service-identity",
    "Service identity to grant: NAME or NAME:DATACENTER1,DATACENTER2.",
  ),
  repeatableFlag("node-identity", "Node identity to grant: NAME:DATACENTER."),
  {
    name: "templated-policy",
    kind: "string",
    help: "Policy template to grant, such as builtin/service.",
  },
  TEMPLATE_VARIABLE_FLAG,
];
export const ROLE_FLAGS: readonly FlagSpec[] = [
  repeatableFlag("role-id", "ID of a role to grant."),
  repeatableFlag("role-name", "Name of a role to grant."),
];

/** Maps the name that each list of grants has in flags to its field. */
const GRANT_LISTS = {
  policies: "Policies",
  roles: "Roles",
  "service-identities": "ServiceIdentities",
  "node-identities": "NodeIdentities",
  "templated-policies": "TemplatedPolicies",
} as const;
export type GrantList = keyof typeof GRANT_LISTS;

export const TOKEN_LISTS: readonly GrantList[] = Object.keys(GRANT_LISTS) as GrantList[];
export const ROLE_LISTS: readonly GrantList[] = TOKEN_LISTS.filter((list) => list !== "roles");

export const APPEND_PREFIX = "append-";

export function createClearFlag(lists: readonly GrantList[]): FlagSpec {
  return { ...repeatableFlag("clear", `Empties a list: ${lists.join(", ")}.`), value: "list" };
}

/** Returns a message if a flag for grants is malformed, so that a part of it would be dropped. */
export function validateGrantFlags(
  flags: FlagSet,
  lists: readonly GrantList[],
): string | undefined {
  for (const [name, pattern, form] of [
    ["service-identity", /^[^:]*(:[^:]+)?$/, "NAME or NAME:DATACENTER1,DATACENTER2"],
    ["node-identity", /^[^:]*(:[^:,]*)?$/, "NAME:DATACENTER"],
  ] as const) {
    const values = [...flags.strings(name), ...flags.strings(APPEND_PREFIX + name)];
    const invalid = values.find((value) => !pattern.test(value));
    if (invalid !== undefined) return `Invalid -${name} ${JSON.stringify(invalid)}: use ${form}`;
  }
  if (flags.strings("clear").some((name) => !lists.some((list) => list === name)))
    return `The option -clear must be one of ${lists.join(", ")}`;
  const hasTemplate = flags.has("templated-policy") || flags.has("append-templated-policy");
  if (flags.has("var") && !hasTemplate) return "The option -var needs -templated-policy";
  return validateTemplateVariable(flags);
}

/** Returns the entries that the flags whose names start with `prefix` specify for one list. */
export function readGrants(flags: FlagSet, list: GrantList, prefix = ""): readonly JsonObject[] {
  const readLinks = (kind: string): JsonObject[] => [
    ...flags.strings(`${prefix}${kind}-id`).map((id) => ({ ID: id })),
    ...flags.strings(`${prefix}${kind}-name`).map((name) => ({ Name: name })),
  ];
  switch (list) {
    case "policies":
      return readLinks("policy");
    case "roles":
      return readLinks("role");
    case "service-identities":
      return flags.strings(`${prefix}service-identity`).map((text) => {
        const [name = "", datacenters] = text.split(":");
        return { ServiceName: name, Datacenters: datacenters?.split(",") ?? [] };
      });
    case "node-identities":
      return flags.strings(`${prefix}node-identity`).map((text) => {
        const [name = "", datacenter = ""] = text.split(":");
        return { NodeName: name, Datacenter: datacenter };
      });
    case "templated-policies": {
      const flag = `${prefix}templated-policy`;
      if (!flags.has(flag)) return [];
      return [
        { TemplateName: flags.string(flag), TemplateVariables: readTemplateVariables(flags) },
      ];
    }
  }
}

export function hasGrantFlags(flags: FlagSet): boolean {
  return TOKEN_LISTS.some((list) => readGrants(flags, list).length > 0);
}

/**
 * Builds the grants of a request body. Each list keeps its `stored` entries unless `-clear` or
 * `isReplaced` selects it, and gains those that the flags specify. Empty lists are omitted.
 */
export function buildAclGrants(
  flags: FlagSet,
  stored: JsonObject = {},
  isReplaced: (list: GrantList) => boolean = () => false,
): JsonObject {
  const fields = TOKEN_LISTS.flatMap((list) => {
    const field = GRANT_LISTS[list];
    const isKept = !flags.strings("clear").includes(list) && !isReplaced(list);
    const entries = [
      ...(isKept ? asJsonObjects(stored[field]) : []),
      ...readGrants(flags, list),
      ...readGrants(flags, list, APPEND_PREFIX),
    ];
    return entries.length === 0 ? [] : [[field, entries]];
  });
  return Object.fromEntries(fields);
}

export function validateTemplateVariable(flags: FlagSet): string | undefined {
  const variable = flags.string("var");
  if (variable === "" || /^name:/i.test(variable)) return undefined;
  return `Invalid -var ${JSON.stringify(variable)}: use name:VALUE`;
}

/** Returns the variables of a `-var` that `validateTemplateVariable` has accepted. */
export function readTemplateVariables(flags: FlagSet): JsonObject {
  return { Name: flags.string("var").slice("name:".length) };
}
