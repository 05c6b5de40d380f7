export { findEscalation } from "./escalation.ts";
export { API_AUDIENCE, getSigningKey, type SigningKey, TOKEN_ISSUER } from "./jwt.ts";
export {
  type AccessAttributes,
  type Binding,
  type BoundRules,
  type ClusterRole,
  findGrantingBinding,
  listBoundRules,
  type PolicyRule,
  RBAC_GROUP,
  RBAC_KINDS,
  type ResourceAttributes,
} from "./rbac.ts";
export {
  type AuthenticatedToken,
  checkToken,
  isSecretTokenOf,
  issueSecretToken,
  issueToken,
  type ObjectIdentity,
} from "./tokens.ts";
export { buildUser, formatAccountName, parseAccountName, type UserInfo } from "./users.ts";
