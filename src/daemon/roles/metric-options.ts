import { hostname } from "node:os";
import type { RealPlatformOptions } from "../../lib/platform/index.ts";
import type { RuntimeConfig } from "../config/index.ts";

/** What the configuration says of metrics, as the platform takes it. */
export function metricOptions({ telemetry }: RuntimeConfig): NonNullable<RealPlatformOptions["metrics"]> {
  const goElsewhere =
    [telemetry.statsdAddress, telemetry.dogstatsdAddress, telemetry.statsiteAddress].some((address) => address !== "") || telemetry.prometheusRetentionMs > 0;
  return {
    prefix: telemetry.metricsPrefix,
    // as in Consul, gauges bear the machine's name only where they go elsewhere, to be told apart there
    ...(telemetry.disableHostname || !goElsewhere ? {} : { hostName: hostname() }),
    rules: { passByDefault: telemetry.filterDefault, rules: telemetry.prefixFilter },
    targets: {
      statsdAddress: telemetry.statsdAddress,
      dogstatsdAddress: telemetry.dogstatsdAddress,
      dogstatsdTags: telemetry.dogstatsdTags,
      statsiteAddress: telemetry.statsiteAddress,
    },
  };
}
