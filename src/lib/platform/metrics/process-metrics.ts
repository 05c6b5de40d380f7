import { formatMetric } from "../../util/encoding/metric-text.ts";

/** Formats this process's usage under the names that Prometheus' client libraries share. */
export function formatProcessMetrics(): string {
  const { user, system } = process.cpuUsage();
  return [
    formatMetric("process_cpu_seconds_total", "CPU time of the agent", [
      { value: (user + system) / 1e6 },
    ]),
    formatMetric("process_resident_memory_bytes", "Resident memory of the agent", [
      { value: process.memoryUsage.rss() },
    ]),
    formatMetric("process_start_time_seconds", "Unix time at which the agent started", [
      { value: performance.timeOrigin / 1_000 },
    ]),
  ].join("");
}
