import { KvorumError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import type { FlagSpec, Flags } from "../../flags.ts";

const repeatableFlag = (name: string, help: string): FlagSpec => ({
  name,
  kind: "strings",
  value: "value",
  help: `${help} May be specified multiple times.`,
});

/** Flags that attach policies and identities to a role or token. */
export const GRANT_FLAGS: readonly FlagSpec[] = [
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
  { name: "var", kind: "string", help: "Variable of the policy template, as name:VALUE." },
];
export const ROLE_FLAGS: readonly FlagSpec[] = [
  repeatableFlag("role-id", "ID of a role to grant."),
  repeatableFlag("role-name", "Name of a role to grant."),
];

/** Builds the policy, role and identity fields of a request body from flags. */
export function buildGrants(flags: Flags): JsonObject {
  const links = (kind: string): JsonObject[] => [
    ...flags.strings(`${kind}-id`).map((id) => ({ ID: id })),
    ...flags.strings(`${kind}-name`).map((name) => ({ Name: name })),
  ];
  return {
    Policies: links("policy"),
    Roles: links("role"),
    ServiceIdentities: flags.strings("service-identity").map((text) => {
      const [name = "", datacenters = ""] = text.split(":");
      return { ServiceName: name, Datacenters: datacenters === "" ? [] : datacenters.split(",") };
    }),
    NodeIdentities: flags.strings("node-identity").map((text) => {
      const [name = "", datacenters = ""] = text.split(":");
      return { NodeName: name, Datacenter: datacenters };
    }),
    // Older agents reject the field, even if it is empty.
    ...(flags.has("templated-policy") || flags.has("var")
      ? { TemplatedPolicies: [buildTemplatedPolicy(flags)] }
      : {}),
  };
}

function buildTemplatedPolicy(flags: Flags): JsonObject {
  const variable = flags.string("var");
  if (variable !== "" && !/^name:/i.test(variable))
    throw new KvorumError(
      "bad-request",
      `Invalid -var ${JSON.stringify(variable)}: use name:VALUE`,
    );
  return {
    TemplateName: flags.string("templated-policy"),
    TemplateVariables: { Name: variable.slice("name:".length) },
  };
}

/** Returns the templated policies of a token or role, as fields of an update that preserves them. */
export function getTemplatedPolicies({ TemplatedPolicies }: JsonObject): JsonObject {
  return TemplatedPolicies === undefined ? {} : { TemplatedPolicies };
}

export function areGrantsEmpty(grants: JsonObject): boolean {
  return Object.values(grants).every((list) => Array.isArray(list) && list.length === 0);
}
