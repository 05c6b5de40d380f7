import { type Authorizer, type AuthorizerOptions, createAuthorizer } from "./authorizer.ts";
import { buildNodeIdentityRules, buildServiceIdentityRules } from "./identities.ts";
import { parseAclRules } from "./rules.ts";

/** A token's permissions: policy rules as text, plus its service and node identities. */
export interface AclGrants {
  /** The token's public ID. */
  readonly accessorId: string;
  readonly isManagement: boolean;
  readonly rules: readonly string[];
  readonly services: readonly string[];
  readonly nodes: readonly string[];
}

export function createAuthorizerFromGrants(
  { accessorId, isManagement, rules, services, nodes }: AclGrants,
  defaultAccess: "allow" | "deny",
  { needsHost = false }: Pick<AuthorizerOptions, "needsHost"> = {},
): Authorizer {
  if (isManagement) return createAuthorizer([], "allow", { accessorId });
  const policies = [
    ...rules.map(parseAclRules),
    ...services.map(buildServiceIdentityRules),
    ...nodes.map(buildNodeIdentityRules),
  ];
  return createAuthorizer(policies, defaultAccess, { accessorId, needsHost });
}
