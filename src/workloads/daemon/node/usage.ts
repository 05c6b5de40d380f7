import {
  type RunningClient,
  type RunningServer,
  subscribeToServerAvailable,
} from "../../../daemon/roles/index.ts";
import type { RealPlatform } from "../../../lib/platform/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { UsageMonitor } from "../../agent/usage/index.ts";

/** Samples the node's resource usage until the scope closes. */
export function startUsageMonitor(
  agent: RunningServer | RunningClient,
  platform: Omit<RealPlatform, "signals">,
  scope: Scope,
): UsageMonitor {
  const monitor = scope.use(createUsageMonitor(agent, platform));
  subscribeToServerAvailable(agent, scope, () => monitor.notifyLeaderChanged());
  const collector = platform.metrics.collect?.(() => monitor.listGauges());
  if (collector !== undefined) scope.use(collector);
  return monitor;
}

export function createUsageMonitor(
  agent: RunningServer | RunningClient,
  platform: Omit<RealPlatform, "signals">,
): UsageMonitor {
  const { config } = agent;
  const { usageMeter: meter, clock, random, log } = platform;
  return new UsageMonitor({
    jobs: platform.jobs,
    agentId: agent.id,
    node: config.nodeName,
    directory: config.dataDir || "/",
    backend: agent.ownBackend,
    members: () => agent.pools?.lan.members().length ?? 1,
    logger: log.logger.named("usage"),
    meter,
    clock,
    random,
  });
}
