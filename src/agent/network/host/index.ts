export { Firewall, type FirewallOptions } from "./firewall.ts";
export { type Pass, Reconciler, type ReconcilerOptions } from "./reconciler.ts";
export {
  type Chains,
  canonicalCidr,
  type Hook,
  NO_RULES,
  parseTables,
  planRules,
  type RuleSet,
  type Tables,
} from "./rule-set.ts";
export { ignoreFailure, runTool } from "./run-tool.ts";
