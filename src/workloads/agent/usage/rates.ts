import type { DeviceCounters, HostCounters } from "../../../lib/platform/index.ts";
import { omitUndefined } from "../../../lib/util/objects.ts";
import type { NodeMetric } from "../../../model/index.ts";

/** Returns a counter's increase per second, or `undefined` if it is new or has been reset. */
export function computeRate(
  before: number | undefined,
  after: number,
  windowMs: number,
): number | undefined {
  if (before === undefined || after < before || windowMs <= 0) return undefined;
  return ((after - before) * 1_000) / windowMs;
}

/** Computes a node's metrics from two readings, and omits those that are unknown. */
export function computeNodeMetrics(
  before: HostCounters,
  after: HostCounters,
  windowMs: number,
): Readonly<Record<string, number>> {
  const sumRates = (select: (counters: HostCounters) => DeviceCounters): number | undefined => {
    const rates = [...select(after)].flatMap(
      ([device, bytes]) => computeRate(select(before).get(device), bytes, windowMs) ?? [],
    );
    return rates.length === 0 ? undefined : Math.round(rates.reduce((sum, rate) => sum + rate));
  };
  const cpuCores = computeRate(before.cpuSeconds, after.cpuSeconds, windowMs);
  const metrics: Record<NodeMetric, number | undefined> = {
    cpuCores: cpuCores && roundCpuCores(Math.min(cpuCores, after.cores)),
    memoryBytes: after.memoryBytes,
    diskBytes: after.disk?.usedBytes,
    diskReadBytesPerSecond: sumRates(({ diskRead }) => diskRead),
    diskWriteBytesPerSecond: sumRates(({ diskWritten }) => diskWritten),
    networkReceiveBytesPerSecond: sumRates(({ networkReceived }) => networkReceived),
    networkTransmitBytesPerSecond: sumRates(({ networkTransmitted }) => networkTransmitted),
  };
  return omitUndefined(metrics);
}

/** Rounds to millionths of a core. */
export function roundCpuCores(cores: number): number {
  return Math.round(cores * 1e6) / 1e6;
}
