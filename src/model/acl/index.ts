export { ALLOW_ALL, type Authorizer, authorizerOf, DENY_ALL } from "./authorizer.ts";
export { authorizerFor, type Granted } from "./grants.ts";
export { nodeIdentityRules, serviceIdentityRules } from "./identities.ts";
export { withRefusal } from "./refusal.ts";
export { type Access, type NamedResource, type PolicyRules, parseRules, type WholeResource } from "./rules.ts";
export { legacyRulesAsPolicy, translateRules } from "./translate.ts";
