import { parseRules } from "../../../model/acl/index.ts";
import { type AclFound, type AclPolicyRow, type AclRoleInput, MANAGEMENT_POLICY_ID, type Unstored } from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { newUuid } from "../../uuid.ts";
import { checkGrants } from "./grants.ts";
import { deleteRow, isUuid, refuse, writeRow } from "./write.ts";

const POLICY_NAME = /^[A-Za-z0-9\-_]{1,128}$/;
const ROLE_NAME = /^[A-Za-z0-9\-_]{1,256}$/;

/** Consul api-docs, ACL policies. Throws `internal` with Consul's texts, in its order. */
export async function writePolicy(context: ServerContext, policy: Unstored<AclPolicyRow>): Promise<AclFound> {
  const { acl } = context.state;
  const found = named(context, "aclPolicies", policy, POLICY_NAME);
  if (found !== undefined && policy.id === MANAGEMENT_POLICY_ID) {
    if (policy.datacenters.length > 0) refuse("Changing the Datacenters of the builtin global-management policy is not permitted");
    if (policy.rules !== acl.get("aclPolicies", policy.id).value?.rules) refuse("Changing the Rules for the builtin global-management policy is not permitted");
  }
  parseRules(policy.rules);
  const id = found?.id ?? newUuid(context.platform.random);
  return writeRow(context, { table: "aclPolicies", seen: found?.modifyIndex ?? 0, put: { ...policy, id } });
}

export async function writeRole(context: ServerContext, role: AclRoleInput): Promise<AclFound> {
  const found = named(context, "aclRoles", role, ROLE_NAME);
  const grants = checkGrants(context.state, role, "role", false);
  const put = { id: found?.id ?? newUuid(context.platform.random), name: role.name, description: role.description, ...grants };
  return writeRow(context, { table: "aclRoles", seen: found?.modifyIndex ?? 0, put });
}

/** With the policy go the links to it. */
export async function deletePolicy(context: ServerContext, id: string): Promise<void> {
  if (id === MANAGEMENT_POLICY_ID) refuse("Delete operation not permitted on the builtin global-management policy");
  await deleteLinked(context, "aclPolicies", id);
}

/** With the role go the links to it. */
export async function deleteRole(context: ServerContext, id: string): Promise<void> {
  await deleteLinked(context, "aclRoles", id);
}

async function deleteLinked(context: ServerContext, table: "aclPolicies" | "aclRoles", id: string): Promise<void> {
  const { acl } = context.state;
  if (acl.get(table, id).value === undefined) return;
  const group = table === "aclPolicies" ? "policy" : "role";
  const others = <T extends { readonly id: string }>(links: readonly T[]): readonly T[] => links.filter((link) => link.id !== id);
  const tokens = acl.linkedTo("aclTokens", group, id).map(({ createIndex, modifyIndex, createdAt, updatedAt, ...token }) => {
    const links = group === "policy" ? { policies: others(token.policies) } : { roles: others(token.roles) };
    return { table: "aclTokens", seen: modifyIndex, put: { ...token, ...links } } as const;
  });
  const roles =
    group === "role"
      ? []
      : acl
          .linkedTo("aclRoles", "policy", id)
          .map(
            ({ createIndex, modifyIndex, createdAt, updatedAt, ...role }) =>
              ({ table: "aclRoles", seen: modifyIndex, put: { ...role, policies: others(role.policies) } }) as const,
          );
  await deleteRow(context, table, id, [...tokens, ...roles]);
}

/** The row that is to be replaced; `undefined`: a new one. */
function named(
  { state }: ServerContext,
  table: "aclPolicies" | "aclRoles",
  { id, name }: { readonly id: string; readonly name: string },
  valid: RegExp,
): { readonly id: string; readonly modifyIndex: number } | undefined {
  const kind = table === "aclPolicies" ? "Policy" : "Role";
  if (name === "") refuse(`Invalid ${kind}: no Name is set`);
  if (!valid.test(name)) refuse(`Invalid ${kind}: invalid Name. Only alphanumeric characters, '-' and '_' are allowed`);
  const holder = state.acl.named(table, name).value;
  if (id === "") {
    if (holder !== undefined) refuse(`Invalid ${kind}: A ${kind} with Name ${JSON.stringify(name)} already exists`);
    return undefined;
  }
  if (!isUuid(id)) refuse(`${kind} ID invalid UUID`);
  const found = state.acl.get(table, id).value ?? refuse(`cannot find ${kind.toLowerCase()} ${id}`);
  if (holder !== undefined && holder.id !== id) refuse(`Invalid ${kind}: A ${kind.toLowerCase()} with name ${JSON.stringify(name)} already exists`);
  return found;
}
