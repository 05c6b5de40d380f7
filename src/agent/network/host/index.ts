export { Firewall, type FirewallOptions } from "./firewall.ts";
export { type ReconcilePass, Reconciler, type ReconcilerOptions } from "./reconciler.ts";
export {
  canonicalCidr,
  type IptablesChains,
  type IptablesHook,
  type IptablesTables,
  NO_RULES,
  parseIptablesSave,
  planIptablesChanges,
  type RuleSet,
} from "./rule-set.ts";
export { ignoreFailure, runTool } from "./run-tool.ts";
