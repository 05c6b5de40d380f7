import { UsageMonitor } from "../../agent/usage/index.ts";
import type { RealPlatform } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  type RunningClient,
  type RunningServer,
  subscribeToServerAvailable,
} from "../roles/index.ts";

/** Samples the node's resource usage until the scope closes. */
export function startUsageMonitor(
  agent: RunningServer | RunningClient,
  platform: Omit<RealPlatform, "signals">,
  scope: Scope,
): UsageMonitor {
  const { config } = agent;
  const { usageMeter: meter, clock, random, metrics, log } = platform;
  const monitor = scope.use(
    new UsageMonitor({
      agentId: agent.id,
      node: config.nodeName,
      directory: config.dataDir || "/",
      backend: agent.ownBackend,
      members: () => agent.pools?.lan.members().length ?? 1,
      logger: log.logger.named("usage"),
      meter,
      clock,
      random,
    }),
  );
  subscribeToServerAvailable(agent, scope, () => monitor.notifyLeaderChanged());
  const collector = metrics.collect?.(() => monitor.listGauges());
  if (collector !== undefined) scope.use(collector);
  return monitor;
}
