import { legacyRulesAsPolicy } from "../../model/acl/index.ts";
import { type AclPolicyRow, type AclTokenRow, MANAGEMENT_POLICY_ID, type TokenGrants } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

/** Of whoever shows no token, before the leader has made the anonymous one. */
export const NO_GRANTS: TokenGrants = { accessorId: "", isManagement: false, rules: [], services: [], nodes: [], expiresAt: undefined };

/** What a token may do in a datacenter: by its own policies and identities, and by those of its roles. */
export function grantsOf(state: Pick<StateStore, "acl">, token: AclTokenRow, datacenter: string): TokenGrants {
  const roles = token.roles.map(({ id }) => state.acl.get("aclRoles", id).value).filter((role) => role !== undefined);
  const here = ({ datacenters }: { readonly datacenters: readonly string[] }): boolean => datacenters.length === 0 || datacenters.includes(datacenter);
  const all = [token, ...roles];
  const policies = all.flatMap((each) => state.acl.policies(each.policies)).filter(here);
  return {
    accessorId: token.id,
    isManagement: token.legacyType === "management",
    rules: [...(token.legacyRules === "" ? [] : [legacyRulesAsPolicy(token.legacyRules)]), ...policies.flatMap(rulesOf)],
    services: all.flatMap((each) => each.serviceIdentities.filter(here).map(({ serviceName }) => serviceName)),
    nodes: all.flatMap((each) => each.nodeIdentities.filter((node) => node.datacenter === datacenter).map(({ nodeName }) => nodeName)),
    expiresAt: token.expiresAt,
  };
}

/** The text of `global-management` is Consul's, which has no rule `host`. */
function rulesOf({ id, rules }: AclPolicyRow): readonly string[] {
  return id === MANAGEMENT_POLICY_ID ? [rules, 'host = "write"'] : [rules];
}
