export { fetchEngineStats, getStatsNumber, toUsageCounters } from "./engine-stats.ts";
export { toHostGauges } from "./gauges.ts";
export type { LocalTaskLister, TaskUsageTargets, UsageTarget } from "./interfaces.ts";
export { UsageMonitor } from "./monitor.ts";
