import { type Authorizer, type AuthorizerOptions, authorizerOf } from "./authorizer.ts";
import { nodeIdentityRules, serviceIdentityRules } from "./identities.ts";
import { parseRules } from "./rules.ts";

/** What somebody was granted: rules as texts, and names of services and nodes that it stands for. */
export interface Granted {
  /** The id of the token, which is no secret. */
  readonly accessorId: string;
  readonly isManagement: boolean;
  readonly rules: readonly string[];
  readonly services: readonly string[];
  readonly nodes: readonly string[];
}

export function authorizerFor(
  { accessorId, isManagement, rules, services, nodes }: Granted,
  defaultAccess: "allow" | "deny",
  { needsHost = false }: Pick<AuthorizerOptions, "needsHost"> = {},
): Authorizer {
  if (isManagement) return authorizerOf([], "allow", { accessorId });
  const policies = [...rules.map(parseRules), ...services.map(serviceIdentityRules), ...nodes.map(nodeIdentityRules)];
  return authorizerOf(policies, defaultAccess, { accessorId, needsHost });
}
