import { UsageMonitor } from "../../agent/usage/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { subscribeToServerAvailable } from "./local-agent.ts";
import type { NodeOptions, RunningClient, RunningServer } from "./options.ts";

/** Starts sampling resource usage. Returns `undefined` if the platform cannot measure usage. */
export function startUsageMonitor(
  agent: RunningServer | RunningClient,
  { config, platform }: NodeOptions,
  scope: Scope,
): UsageMonitor | undefined {
  const { usageMeter: meter, clock, random, metrics, log } = platform;
  if (meter === undefined) return undefined;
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
