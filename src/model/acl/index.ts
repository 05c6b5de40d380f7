export { ALLOW_ALL, type Authorizer, createAuthorizer, DENY_ALL } from "./authorizer.ts";
export { withDenialDetail } from "./denial.ts";
export {
  type AclGrants,
  AuthorizerFactory,
  buildNodeIdentityRules,
  buildServiceIdentityRules,
} from "./grants.ts";
export { findRuleMistakes, formatRuleMistakes } from "./rule-check.ts";
export {
  MAX_INLINE_RULE_CHARS,
  type NamedRule,
  parseAclRules,
  parseAclRulesInSteps,
} from "./rules.ts";
export * from "./templates.ts";
export { convertLegacyRulesToPolicy, translateLegacyAclRules } from "./translate.ts";
