import type { NodeUsage, ServiceUsage, TaskUsage } from "../model/index.ts";
import { formatBinaryBytes } from "./docker/pretty/values.ts";
import { formatDockerTable } from "./docker/table.ts";

const UNKNOWN = "-";

type Value = number | null | undefined;

export function formatNodeTable(nodes: readonly NodeUsage[]): string {
  const rows = nodes.map(({ name, capacity, usage, missing }) => [
    name,
    missing?.replace("-", " ") ?? "ok",
    formatShare(usage?.cpuCores, capacity?.cpuCores, (cores) => String(Number(cores.toFixed(2)))),
    formatShare(usage?.memoryBytes, capacity?.memoryBytes, formatBinaryBytes),
    formatShare(usage?.diskBytes, capacity?.diskBytes, formatBinaryBytes),
    formatRates(usage?.networkReceiveBytesPerSecond, usage?.networkTransmitBytesPerSecond),
  ]);
  return formatDockerTable([["NODE", "STATUS", "CPU", "MEMORY", "DISK", "NET IN / OUT"], ...rows]);
}

export function formatServiceTable(services: readonly ServiceUsage[]): string {
  const rows = services.map(({ name, runningTasks, measuredTasks, usage }) => [
    name,
    measuredTasks < runningTasks
      ? `${runningTasks} (${measuredTasks} measured)`
      : `${runningTasks}`,
    ...formatUsage(usage),
  ]);
  return formatDockerTable([["SERVICE", "TASKS", "CPU", "MEMORY"], ...rows]);
}

export function formatTaskTable(tasks: readonly TaskUsage[]): string {
  const rows = tasks.map(({ name, service, node, usage }) => [
    name,
    service,
    node || UNKNOWN,
    ...formatUsage(usage),
  ]);
  return formatDockerTable([["TASK", "SERVICE", "NODE", "CPU", "MEMORY"], ...rows]);
}

function formatUsage(usage: ServiceUsage["usage"]): readonly string[] {
  if (usage === null) return [UNKNOWN, UNKNOWN];
  return [usage.cpuCores.toFixed(3), formatBinaryBytes(usage.memoryBytes)];
}

function formatShare(used: Value, total: Value, format: (value: number) => string): string {
  if (typeof used !== "number" || !total) return UNKNOWN;
  return `${format(used)} / ${format(total)} (${Math.round((100 * used) / total)}%)`;
}

function formatRates(inbound: Value, outbound: Value): string {
  if (typeof inbound !== "number" || typeof outbound !== "number") return UNKNOWN;
  return `${formatBinaryBytes(inbound)}/s / ${formatBinaryBytes(outbound)}/s`;
}
