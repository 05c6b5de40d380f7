export type { LocalTasks, MeasuredTask, UsageTarget } from "./interfaces.ts";
export { UsageMonitor } from "./monitor.ts";
