import type { Platform } from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { floodJoin } from "./flood-join.ts";
import type { GossipPools } from "./options.ts";
import { type JoinPlan, joinStartAddresses, retryJoinLoop } from "./retry-join.ts";

interface StartJoinsOptions {
  readonly config: RuntimeConfig;
  readonly platform: Platform;
  readonly pools: GossipPools;
  readonly scope: Scope;
  /** Called when the retries are exhausted. */
  readonly onExhausted: () => void;
}

/**
 * Runs the configured joins: `start_join` immediately and `retry_join` in the background. Rejects
 * with `unavailable` if no `start_join` address responds.
 */
export async function startJoins({
  config,
  platform,
  pools,
  scope,
  onExhausted,
}: StartJoinsOptions): Promise<void> {
  const { join, datacenter } = config;
  const logger = platform.log.logger.named("agent");
  const { clock } = platform;
  const lan: JoinPlan = {
    pool: pools.lan,
    label: "LAN",
    now: join.startJoin,
    retry: join.retryJoin,
    intervalMs: join.retryIntervalMs,
    maxAttempts: join.retryMax,
    clock,
    logger,
  };
  const { wan } = pools;
  const plans = [lan];
  if (wan !== undefined) {
    plans.push({
      ...lan,
      pool: wan,
      label: "WAN",
      now: join.startJoinWan,
      retry: join.retryJoinWan,
      intervalMs: join.retryIntervalWanMs,
      maxAttempts: join.retryMaxWan,
    });
    scope.use(floodJoin({ lan: pools.lan, wan, datacenter, clock }));
  }
  await Promise.all(plans.map(joinStartAddresses));
  for (const plan of plans) {
    scope.spawn(`join ${plan.label}`, async (signal) => {
      try {
        await retryJoinLoop(plan, signal);
      } catch (error) {
        logger.error("Max join retry exhausted, exiting", { error: getErrorMessage(error) });
        onExhausted();
      }
    });
  }
}
