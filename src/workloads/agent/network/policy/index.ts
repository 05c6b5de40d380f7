export { isPolicyChain } from "./chains.ts";
export { NetworkPolicyEnforcer, type PolicySource } from "./enforcer.ts";
