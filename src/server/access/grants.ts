import { memoizeByObject } from "../../lib/util/memoize.ts";
import { convertLegacyRulesToPolicy, renderTemplatedPolicy } from "../../model/acl/index.ts";
import {
  type AclPolicyRow,
  type AclTokenRow,
  ANONYMOUS_TOKEN_ID,
  getTokenName,
  MANAGEMENT_POLICY_ID,
  type ResolvedTokenPermissions,
} from "../../model/index.ts";
import type { StateStore, WatchSet } from "../state/index.ts";

/**
 * Empty permissions, used for anonymous requests until the leader has created the anonymous token.
 */
export const EMPTY_TOKEN_PERMISSIONS: ResolvedTokenPermissions = {
  accessorId: "",
  isManagement: false,
  rules: [],
  services: [],
  nodes: [],
  expiresAt: undefined,
};

const getLegacyPolicy = memoizeByObject((token: AclTokenRow) => [
  convertLegacyRulesToPolicy(token.legacyRules),
]);

/**
 * Returns a token's permissions in a datacenter, from its own policies and identities and those of
 * its roles.
 */
export function resolveTokenPermissions(
  state: Pick<StateStore, "acl">,
  token: AclTokenRow,
  datacenter: string,
): ResolvedTokenPermissions {
  const roles = token.roles
    .map(({ id }) => state.acl.get("aclRoles", id).value)
    .filter((role) => role !== undefined);
  const appliesHere = ({ datacenters }: { readonly datacenters: readonly string[] }): boolean =>
    datacenters.length === 0 || datacenters.includes(datacenter);
  const all = [token, ...roles];
  const policies = all.flatMap((each) => state.acl.policies(each.policies)).filter(appliesHere);
  const templated = all.flatMap((each) => each.templatedPolicies ?? []).filter(appliesHere);
  return {
    accessorId: token.id,
    tokenName: getTokenName(token),
    isManagement: token.legacyType === "management",
    rules: [
      ...(token.legacyRules === "" ? [] : getLegacyPolicy(token)),
      ...policies.flatMap(getPolicyRules),
      ...templated.map(renderTemplatedPolicy),
    ],
    services: all.flatMap((each) =>
      each.serviceIdentities.filter(appliesHere).map(({ serviceName }) => serviceName),
    ),
    nodes: all.flatMap((each) =>
      each.nodeIdentities
        .filter((node) => node.datacenter === datacenter)
        .map(({ nodeName }) => nodeName),
    ),
    expiresAt: token.expiresAt,
  };
}

/**
 * Watches a token, its roles and its policies. Returns an ID that changes when one of them does, and
 * an index that no such change exceeds.
 */
export function getPermissionsVersion(
  { acl }: Pick<StateStore, "acl">,
  accessorId: string,
  watch: WatchSet | undefined,
): { readonly id: string; readonly index: number } {
  const token = acl.get("aclTokens", accessorId || ANONYMOUS_TOKEN_ID, watch);
  const roles = (token.value?.roles ?? []).map(({ id }) => acl.get("aclRoles", id, watch));
  const links = [token, ...roles].flatMap(({ value }) => value?.policies ?? []);
  const policies = links.map(({ id }) => acl.get("aclPolicies", id, watch));
  let index = 0;
  let newestRow = 0;
  let deletedRows = 0;
  for (const { value, index: tableIndex } of [token, ...roles, ...policies]) {
    // Only its table's index tells when a row was deleted.
    index = Math.max(index, value?.modifyIndex ?? tableIndex);
    newestRow = Math.max(newestRow, value?.modifyIndex ?? 0);
    if (value === undefined) deletedRows += 1;
  }
  return { id: `${newestRow}.${links.length}.${deletedRows}`, index };
}

/**
 * Returns a policy's rules. For the `global-management` policy, also returns `host = "write"`. That
 * rule cannot be stored in the policy, because the stored text must match Consul's.
 */
function getPolicyRules({ id, rules }: AclPolicyRow): readonly string[] {
  return id === MANAGEMENT_POLICY_ID ? [rules, 'host = "write"'] : [rules];
}
