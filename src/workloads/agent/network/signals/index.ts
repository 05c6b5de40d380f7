export { probeConnection } from "./connection-probe.ts";
export { NeighborPortCheck } from "./neighbor-ports.ts";
export { RequestMonitor } from "./request-monitor.ts";
export type { CountedAttempt } from "./revision-counter.ts";
export { repeatEachInterval, SelfCheck } from "./self-check.ts";
