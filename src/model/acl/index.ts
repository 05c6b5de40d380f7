export { ALLOW_ALL, type Authorizer, createAuthorizer, DENY_ALL } from "./authorizer.ts";
export { withDenialDetail } from "./denial.ts";
export { type AclGrants, createAuthorizerFromGrants } from "./grants.ts";
export { nodeIdentityRules, serviceIdentityRules } from "./identities.ts";
export {
  type Access,
  type GlobalResource,
  type NamedResource,
  type PolicyRules,
  parseRules,
} from "./rules.ts";
export { legacyRulesAsPolicy, translateRules } from "./translate.ts";
