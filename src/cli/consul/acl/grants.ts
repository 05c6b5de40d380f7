import { KvorumError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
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

/**
 * Builds the policy, role and identity fields of a request body from the flags whose names start
 * with `prefix`.
 */
export function buildAclGrants(flags: FlagSet, prefix = ""): JsonObject {
  const template = `${prefix}templated-policy`;
  // If -var is used without a templated policy flag, send a policy with no template name so that
  // the agent rejects the request.
  const hasStrayVariable =
    prefix === "" && flags.has("var") && !flags.has("append-templated-policy");
  const links = (kind: string): JsonObject[] => [
    ...flags.strings(`${prefix}${kind}-id`).map((id) => ({ ID: id })),
    ...flags.strings(`${prefix}${kind}-name`).map((name) => ({ Name: name })),
  ];
  return {
    Policies: links("policy"),
    Roles: links("role"),
    ServiceIdentities: flags.strings(`${prefix}service-identity`).map((text) => {
      const [name = "", datacenters = ""] = text.split(":");
      return { ServiceName: name, Datacenters: datacenters === "" ? [] : datacenters.split(",") };
    }),
    NodeIdentities: flags.strings(`${prefix}node-identity`).map((text) => {
      const [name = "", datacenters = ""] = text.split(":");
      return { NodeName: name, Datacenter: datacenters };
    }),
    // Send `TemplatedPolicies` only if a flag sets it, because older agents reject the field even
    // if it is empty.
    ...(flags.has(template) || hasStrayVariable
      ? {
          TemplatedPolicies: [
            {
              TemplateName: flags.string(template),
              TemplateVariables: parseTemplateVariables(flags),
            },
          ],
        }
      : {}),
  };
}

/** Parses `-var`. Throws an error with code `bad-request`. */
export function parseTemplateVariables(flags: FlagSet): JsonObject {
  const variable = flags.string("var");
  if (variable !== "" && !/^name:/i.test(variable))
    throw new KvorumError(
      "bad-request",
      `Invalid -var ${JSON.stringify(variable)}: use name:VALUE`,
    );
  return { Name: variable.slice("name:".length) };
}

/**
 * Returns the templated policies of a token or role, as fields of an update that preserves them.
 */
export function getTemplatedPolicies({ TemplatedPolicies }: JsonObject): JsonObject {
  return TemplatedPolicies === undefined ? {} : { TemplatedPolicies };
}

export function areGrantsEmpty(grants: JsonObject): boolean {
  return Object.values(grants).every((list) => Array.isArray(list) && list.length === 0);
}
