import {
  formatWanNodeName,
  type GossipService,
  type PoolMember,
  parseServerTags,
} from "../../../cluster/gossip/index.ts";
import type { Platform } from "../../../lib/platform/index.ts";
import { type Clock, formatAddress } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { FLOOD_JOIN_INTERVAL_MS, WAN_NAME_RECLAIM_DELAY_MS } from "../limits.ts";
import type { GossipPools } from "../options.ts";
import { type GossipJoinOptions, joinStartupPeers, runRetryJoinLoop } from "./retry-join.ts";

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
 * with code `unavailable` if no `start_join` address responds.
 */
export async function startConfiguredJoins({
  config,
  platform,
  pools,
  scope,
  onExhausted,
}: StartJoinsOptions): Promise<void> {
  const { join, datacenter } = config;
  const logger = platform.log.logger.named("agent");
  const { clock } = platform;
  const lan: GossipJoinOptions = {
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
  await Promise.all(plans.map(joinStartupPeers));
  for (const plan of plans) {
    scope.spawn(`join ${plan.label}`, async (signal) => {
      try {
        await runRetryJoinLoop(plan, signal);
      } catch (error) {
        logger.error("Max join retry exhausted, exiting", { error: getErrorMessage(error) });
        onExhausted();
      }
    });
  }
}

interface FloodJoinOptions {
  readonly lan: GossipService;
  readonly wan: GossipService;
  readonly datacenter: string;
  readonly clock: Clock;
}

/**
 * Joins the LAN pool's servers to the WAN pool, so that one `join -wan` covers all of them.
 * Equivalent to Consul's flood join.
 */
function floodJoin({ lan, wan, datacenter, clock }: FloodJoinOptions): Disposable {
  let timer: Disposable | undefined;
  let stopped = false;
  let busy = false;
  const joinMissing = (): void => {
    timer?.[Symbol.dispose]();
    if (stopped) return;
    timer = clock.after(FLOOD_JOIN_INTERVAL_MS, joinMissing);
    const missing = findMissingServers(lan, wan, datacenter);
    if (busy || missing.length === 0) return;
    busy = true;
    wan
      .join(missing)
      .finally(() => {
        busy = false;
      })
      .catch(() => undefined); // This handler never runs, because `join` never rejects.
  };
  const watch = lan.onMember(({ change, member }) => {
    if ((change !== "join" && change !== "update") || parseServerTags(member) === undefined) return;
    const previous = wan.member(formatWanNodeName(member.name, datacenter));
    // The WAN pool needs much longer than the LAN pool to detect that the previous server is gone.
    if (previous !== undefined && holdsNameOf(previous, member)) wan.declareDead(previous.name);
    else joinMissing();
  });
  const wanWatch = wan.onMember(({ change, member }) => {
    if ((change !== "failed" && change !== "leave") || member.tags.get("dc") !== datacenter) return;
    if (member.name === wan.name) return;
    timer?.[Symbol.dispose]();
    timer = clock.after(WAN_NAME_RECLAIM_DELAY_MS, joinMissing);
  });
  joinMissing();
  return {
    [Symbol.dispose]: () => {
      stopped = true;
      watch[Symbol.dispose]();
      wanWatch[Symbol.dispose]();
      timer?.[Symbol.dispose]();
    },
  };
}

/** Returns whether a WAN member is another machine that still holds a LAN server's name. */
function holdsNameOf({ status, ip, tags }: PoolMember, server: PoolMember): boolean {
  const isListed = status === "alive" || status === "leaving";
  return isListed && ip !== server.ip && tags.get("id") !== server.tags.get("id");
}

function findMissingServers(
  lan: GossipService,
  wan: GossipService,
  datacenter: string,
): readonly string[] {
  return lan.members().flatMap((member) => {
    const server = parseServerTags(member);
    if (
      server?.wanJoinPort === undefined ||
      member.status !== "alive" ||
      server.datacenter !== datacenter ||
      member.name === lan.name
    )
      return [];
    const name = formatWanNodeName(member.name, datacenter);
    return wan.member(name)?.status === "alive"
      ? []
      : [`${name}/${formatAddress(member.ip, server.wanJoinPort)}`];
  });
}
