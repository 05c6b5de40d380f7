export { probeConnection } from "./connection-probe.ts";
export { NeighborPortCheck } from "./neighbor-ports.ts";
export { getRequestKindName } from "./request-kinds.ts";
export { RequestMonitor } from "./request-monitor.ts";
export type { CountedAttempt } from "./revision-counter.ts";
export type { ProbePlan, ProbeRequest } from "./route-prober.ts";
export { repeatEachInterval, SelfCheck } from "./self-check.ts";
