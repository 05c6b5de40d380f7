export { Firewall } from "./firewall.ts";
export { type ReconcilePassOptions, Reconciler } from "./reconciler.ts";
export * from "./rule-set.ts";
export { ignoreCommandFailure, runNetworkCommand } from "./run-command.ts";
