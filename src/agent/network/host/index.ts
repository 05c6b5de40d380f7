export { Firewall } from "./firewall.ts";
export { type ReconcilePassOptions, Reconciler } from "./reconciler.ts";
export {
  canonicalizeCidr,
  EMPTY_IPTABLES_RULE_SET,
  type IptablesChains,
  type IptablesHook,
  type IptablesRuleSet,
  type IptablesTables,
  parseIptablesSave,
  planIptablesChanges,
} from "./rule-set.ts";
export { ignoreCommandFailure, runNetworkCommand } from "./run-command.ts";
