export { ALLOW_ALL, type Authorizer, createAuthorizer, DENY_ALL } from "./authorizer.ts";
export { createAuthorizerFromGrants, type AclGrants } from "./grants.ts";
export { nodeIdentityRules, serviceIdentityRules } from "./identities.ts";
export { withDenialDetail } from "./denial.ts";
export { type Access, type NamedResource, type PolicyRules, parseRules, type GlobalResource } from "./rules.ts";
export { legacyRulesAsPolicy, translateRules } from "./translate.ts";
