export {
  ALLOW_ALL,
  type Authorizer,
  createAuthorizer,
  DENY_ALL,
  type DecidingRule,
} from "./authorizer.ts";
export { mayReadSubject } from "./consumer-subjects.ts";
export { withDenialDetail } from "./denial.ts";
export {
  type AclGrants,
  AuthorizerFactory,
  buildNodeIdentityRules,
  buildServiceIdentityRules,
} from "./grants.ts";
export { findRuleMistakes, formatRuleMistakes } from "./rule-check.ts";
export {
  GLOBAL_RESOURCES,
  isGlobalResource,
  MAX_INLINE_RULE_CHARS,
  NAMED_RESOURCES,
  type NamedRule,
  parseAclRules,
  parseAclRulesInSteps,
} from "./rules.ts";
export * from "./templates.ts";
export { convertLegacyRulesToPolicy, translateLegacyAclRules } from "./translate.ts";
