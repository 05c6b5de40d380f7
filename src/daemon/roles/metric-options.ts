import { hostname } from "node:os";
import type { RealPlatformOptions } from "../../lib/platform/index.ts";
import type { RuntimeConfig } from "../config/index.ts";

/** Converts the telemetry configuration to the platform's metrics options. */
export function buildMetricsOptions({
  telemetry,
}: RuntimeConfig): NonNullable<RealPlatformOptions["metrics"]> {
  const hasExternalSink =
    [telemetry.statsdAddress, telemetry.dogstatsdAddress, telemetry.statsiteAddress].some(
      (address) => address !== "",
    ) || telemetry.prometheusRetentionMs > 0;
  return {
    prefix: telemetry.metricsPrefix,
    // As in Consul, gauges include the host name only when they are exported to an external sink.
    ...(telemetry.disableHostname || !hasExternalSink ? {} : { hostName: hostname() }),
    rules: { passByDefault: telemetry.filterDefault, rules: telemetry.prefixFilter },
    targets: {
      statsdAddress: telemetry.statsdAddress,
      dogstatsdAddress: telemetry.dogstatsdAddress,
      dogstatsdTags: telemetry.dogstatsdTags,
      statsiteAddress: telemetry.statsiteAddress,
    },
  };
}
