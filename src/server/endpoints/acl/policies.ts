import { type Clock, InputQueue } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  MAX_INLINE_RULE_CHARS,
  parseAclRules,
  parseAclRulesInSteps,
} from "../../../model/acl/index.ts";
import type {
  AclChange,
  AclPlanTable,
  AclPolicyRow,
  AclRoleInput,
  RowInput,
  WriteOrigin,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { generateUuid } from "../../uuid.ts";
import { BUILT_IN_POLICIES } from "./built-in-policies.ts";
import { validateAclPermissions } from "./grants.ts";
import { type AclPut, deleteAclRow, isUuid, rejectAclRequest } from "./write.ts";

/** Matches a valid policy name, which has up to 128 characters and at most one slash. */
const POLICY_NAME = /^(?=.{1,128}$)[\w-]+(\/[\w-]*)?$/;
const RESERVED_PREFIX = "builtin/";
const ROLE_NAME = /^[A-Za-z0-9\-_]{1,256}$/;

const getQueue = memoizeByObject((clock: Clock) => new InputQueue(clock));

/**
 * Returns the change that creates or updates a policy. Validates in Consul's order and throws an
 * error with code `internal` with Consul's messages.
 */
export async function buildPolicyChange(
  context: ServerContext,
  policy: RowInput<AclPolicyRow>,
  caller: string,
): Promise<AclPut> {
  const { acl } = context.state;
  validateAndFindExisting(context, "aclPolicies", policy);
  const builtIn = BUILT_IN_POLICIES.get(policy.id);
  if (builtIn !== undefined) {
    if (policy.datacenters.length > 0)
      rejectAclRequest(
        `Changing the Datacenters of the builtin ${builtIn.name} policy is not permitted`,
      );
    if (policy.rules !== acl.get("aclPolicies", policy.id).value?.rules)
      rejectAclRequest(
        `Changing the Rules for the builtin ${builtIn.name} policy is not permitted`,
      );
  } else checkUnreservedName(policy.name);
  await validateRules(context.platform.clock, caller, policy.rules);
  // Another write may have changed the policy or taken its name in the meantime.
  const found = validateAndFindExisting(context, "aclPolicies", policy);
  const id = found?.id ?? generateUuid(context.platform.random);
  return { table: "aclPolicies", seen: found?.modifyIndex ?? 0, put: { ...policy, id } };
}

export function buildRoleChange(context: ServerContext, role: AclRoleInput): AclPut {
  const found = validateAndFindExisting(context, "aclRoles", role);
  const grants = validateAclPermissions(context.state, role, "role", false);
  const put = {
    id: found?.id ?? generateUuid(context.platform.random),
    name: role.name,
    description: role.description,
    ...grants,
  };
  return { table: "aclRoles", seen: found?.modifyIndex ?? 0, put };
}

/** Deletes a policy and all links to it. */
export async function deletePolicy(
  context: ServerContext,
  origin: WriteOrigin,
  id: string,
): Promise<void> {
  rejectBuiltInDeletion(id);
  await deleteLinked(context, origin, "aclPolicies", id);
}

function rejectBuiltInDeletion(id: string): void {
  const builtIn = BUILT_IN_POLICIES.get(id);
  if (builtIn !== undefined)
    rejectAclRequest(`Delete operation not permitted on the builtin ${builtIn.name} policy`);
}

/** Returns the changes that delete a row and up to `limit` of its links from each table. */
export function listDeletionChanges(
  context: ServerContext,
  table: AclPlanTable,
  id: string,
  limit: number,
): readonly AclChange[] {
  const row = context.state.acl.get(table, id).value;
  if (row === undefined) return [];
  const deletion = { table, seen: row.modifyIndex, delete: row.id };
  if (table === "aclBindingRules") return [deletion];
  if (table === "aclPolicies") rejectBuiltInDeletion(row.id);
  const group = table === "aclPolicies" ? "policy" : "role";
  return [...listUnlinkChanges(context, group, row.id, limit), deletion];
}

/** Deletes a role and all links to it. */
export async function deleteRole(
  context: ServerContext,
  origin: WriteOrigin,
  id: string,
): Promise<void> {
  await deleteLinked(context, origin, "aclRoles", id);
}

async function deleteLinked(
  context: ServerContext,
  origin: WriteOrigin,
  table: "aclPolicies" | "aclRoles",
  id: string,
): Promise<void> {
  if (context.state.acl.get(table, id).value === undefined) return;
  const group = table === "aclPolicies" ? "policy" : "role";
  await deleteAclRow(context, origin, table, id, (limit) =>
    listUnlinkChanges(context, group, id, limit),
  );
}

/** Returns changes that remove the links to a policy or role, from up to `limit` rows per table. */
function listUnlinkChanges(
  { state: { acl } }: ServerContext,
  group: "policy" | "role",
  id: string,
  limit: number,
): readonly AclChange[] {
  const withoutLink = <T extends { readonly id: string }>(links: readonly T[]): readonly T[] =>
    links.filter((link) => link.id !== id);
  const tokens = acl
    .linkedTo("aclTokens", group, id, limit)
    .map(({ createIndex, modifyIndex, createdAt, updatedAt, ...token }) => {
      const links =
        group === "policy"
          ? { policies: withoutLink(token.policies) }
          : { roles: withoutLink(token.roles) };
      return { table: "aclTokens", seen: modifyIndex, put: { ...token, ...links } } as const;
    });
  const roles =
    group === "role"
      ? []
      : acl.linkedTo("aclRoles", "policy", id, limit).map(
          ({ createIndex, modifyIndex, createdAt, updatedAt, ...role }) =>
            ({
              table: "aclRoles",
              seen: modifyIndex,
              put: { ...role, policies: withoutLink(role.policies) },
            }) as const,
        );
  return [...tokens, ...roles];
}

/** Throws an error with code `internal` with Consul's message if a name is invalid. */
function checkAclName(table: "aclPolicies" | "aclRoles", name: string): void {
  const [kind, valid] = table === "aclPolicies" ? ["Policy", POLICY_NAME] : ["Role", ROLE_NAME];
  if (name === "") rejectAclRequest(`Invalid ${kind}: no Name is set`);
  if (!valid.test(name))
    rejectAclRequest(
      `Invalid ${kind}: invalid Name. Only alphanumeric characters, '-' and '_' are allowed`,
    );
}

/** Throws like `checkAclName` if only a built-in policy may have the name. */
function checkUnreservedName(name: string): void {
  if (name.startsWith(RESERVED_PREFIX))
    rejectAclRequest(`Invalid Policy: names that start with "${RESERVED_PREFIX}" are reserved`);
}

/**
 * Validates the name and ID of a policy or role. Returns the existing row for an update, or
 * `undefined` for a creation.
 */
function validateAndFindExisting(
  { state }: ServerContext,
  table: "aclPolicies" | "aclRoles",
  { id, name }: { readonly id: string; readonly name: string },
): { readonly id: string; readonly modifyIndex: number } | undefined {
  const kind = table === "aclPolicies" ? "Policy" : "Role";
  checkAclName(table, name);
  const holder = state.acl.getByName(table, name).value;
  if (id === "") {
    if (holder !== undefined)
      rejectAclRequest(
        `Invalid ${kind}: A ${kind} with Name ${JSON.stringify(name)} already exists`,
      );
    return undefined;
  }
  if (!isUuid(id)) rejectAclRequest(`${kind} ID invalid UUID`);
  const found =
    state.acl.get(table, id).value ?? rejectAclRequest(`cannot find ${kind.toLowerCase()} ${id}`);
  if (holder !== undefined && holder.id !== id)
    rejectAclRequest(
      `Invalid ${kind}: A ${kind.toLowerCase()} with name ${JSON.stringify(name)} already exists`,
    );
  return found;
}

/** Rejects if ACL rules are invalid. Long texts are parsed one at a time, in time slices. */
export async function validateRules(clock: Clock, caller: string, rules: string): Promise<void> {
  if (rules.length <= MAX_INLINE_RULE_CHARS) parseAclRules(rules);
  else await getQueue(clock).run(caller, parseAclRulesInSteps(rules), rules.length);
}
