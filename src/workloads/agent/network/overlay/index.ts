export { OutboundRuleKeeper } from "./outbound-rules.ts";
export { OverlayNetworkManager } from "./overlay.ts";
