import {
  type HostInfoProvider,
  METRICS_INTERVAL_MS,
  type Platform,
  RecurringTask,
} from "../../lib/platform/index.ts";
import { isJsonObject } from "../../lib/util/json.ts";

/**
 * The host gauges. Each entry is a metric name, followed by the section and field of the
 * `agent/host` report to read.
 */
const HOST_GAUGES = [
  ["host.memory.total", "Memory", "total"],
  ["host.memory.available", "Memory", "available"],
  ["host.memory.free", "Memory", "free"],
  ["host.memory.used", "Memory", "used"],
  ["host.memory.used_percent", "Memory", "usedPercent"],
  ["host.disk.size", "Disk", "total"],
  ["host.disk.available", "Disk", "free"],
  ["host.disk.used", "Disk", "used"],
  ["host.disk.used_percent", "Disk", "usedPercent"],
  ["host.uptime", "Host", "uptime"],
] as const;

/** Reports the host's resources as gauges until disposed (`telemetry.enable_host_metrics`). */
export function startHostMetrics(
  machine: Pick<HostInfoProvider, "report">,
  { clock, jobs, metrics, log }: Pick<Platform, "clock" | "jobs" | "metrics" | "log">,
): Disposable {
  const gauges = HOST_GAUGES.map(([name, section, field]) => ({
    gauge: metrics.gauge(name, `${section}.${field} of /v1/agent/host`),
    section,
    field,
  }));
  const task = new RecurringTask({
    clock,
    job: jobs.add({ name: "host metrics" }),
    async run() {
      const report = await machine.report();
      for (const { gauge, section, field } of gauges) {
        const values = report[section];
        if (isJsonObject(values) && values[field] !== undefined) gauge.set(Number(values[field]));
      }
    },
    pauseMs: () => METRICS_INTERVAL_MS,
    failed: (error) => log.logger.warn("Failed to collect host metrics", { error }),
  });
  task.next(0);
  return task;
}
