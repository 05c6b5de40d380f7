import type { Resources } from "../../model/workload/index.ts";
import { getLanguage, type MessageKey, t } from "../text.ts";
import { getResourceAmount, USAGE_METRIC_NAMES, type UsageMetricName } from "./data.ts";

const MEMORY_UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

export const METRIC_MESSAGE_KEYS = {
  cpuCores: "cpu",
  memoryBytes: "memory",
} as const satisfies Record<UsageMetricName, MessageKey>;

/** Formats a size in binary units, as `docker stats` does. */
export function formatMemory(bytes: number): string {
  const exponent = Math.min(
    MEMORY_UNITS.length - 1,
    Math.floor(Math.log2(Math.max(1, bytes)) / 10),
  );
  const value = bytes / 1024 ** exponent;
  const maximumFractionDigits = value < 100 ? 1 : 0;
  return `${value.toLocaleString(getLanguage(), { maximumFractionDigits })} ${MEMORY_UNITS[exponent]}`;
}

/** Formats an amount of CPU or memory with its unit. */
export function formatResourceAmount(value: number, metric: UsageMetricName): string {
  if (metric === "memoryBytes") return formatMemory(value);
  return t("cores", { n: Number(value.toFixed(value < 0.1 ? 3 : value < 10 ? 2 : 0)) });
}

/** Formats the CPU and memory amounts that are set. */
export function formatResources(resources: Resources): string {
  return USAGE_METRIC_NAMES.filter((metric) => getResourceAmount(resources, metric) > 0)
    .map((metric) => formatResourceAmount(getResourceAmount(resources, metric), metric))
    .join(", ");
}
