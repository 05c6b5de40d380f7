export { probeConnection } from "./connection-probe.ts";
export { NeighborPortCheck } from "./neighbor-ports.ts";
export { CLIENT_PATIENCE_MS, RequestMonitor } from "./request-monitor.ts";
export { repeatEachInterval, SelfCheck } from "./self-check.ts";
