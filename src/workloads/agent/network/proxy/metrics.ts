import type { Metrics } from "../../../../lib/platform/index.ts";

/** Metrics for connections to one service through this node's published ports. */
export type TrafficMetrics = Readonly<ReturnType<typeof createTrafficMetrics>>;

export function createTrafficMetrics(metrics: Metrics, service: string) {
  const labels = { service };
  const counter = (name: string, help: string) => metrics.counter(name, help, labels);
  return {
    connections: counter(
      "traffic.connections",
      "Connections to published ports that a task accepted",
    ),
    failures: counter("traffic.failures", "Connections to published ports that no task accepted"),
    sent: counter("traffic.bytes_sent", "Bytes from tasks to clients of published ports"),
    received: counter("traffic.bytes_received", "Bytes from clients of published ports to tasks"),
    connectTime: metrics.histogram(
      "traffic.connect_time",
      "Time until a task accepts a connection, in ms",
      labels,
    ),
  };
}
