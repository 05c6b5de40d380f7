import { memoizeByObject } from "../../lib/util/memoize.ts";
import { convertLegacyRulesToPolicy, renderTemplatedPolicy } from "../../model/acl/index.ts";
import {
  type AclPolicyRow,
  type AclTokenRow,
  MANAGEMENT_POLICY_ID,
  type ResolvedTokenPermissions,
} from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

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
 * Returns a policy's rules. For the `global-management` policy, also returns `host = "write"`. That
 * rule cannot be stored in the policy, because the stored text must match Consul's.
 */
function getPolicyRules({ id, rules }: AclPolicyRow): readonly string[] {
  return id === MANAGEMENT_POLICY_ID ? [rules, 'host = "write"'] : [rules];
}
