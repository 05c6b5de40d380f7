import {
  formatWanNodeName,
  type GossipService,
  type JoinResult,
  type PoolMember,
  parseServerTags,
} from "../../../cluster/gossip/index.ts";
import {
  formatAddress,
  type Job,
  type Logger,
  type Platform,
  RecurringTask,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { GossipPools, NodePlatform } from "../options.ts";
import { attemptJoin, type JoinAttempt, type JoinTargets } from "./join-attempt.ts";

/**
 * Interval at which a server checks for local servers that are missing from the WAN pool. Matches
 * Consul's flood interval.
 */
const FLOOD_JOIN_INTERVAL_MS = 60_000;
/** Time for a WAN member's failure to spread before another server claims its name. */
const WAN_NAME_RECLAIM_DELAY_MS = 2_000;
/**
 * Minimum interval at which an agent retries its join addresses after all servers, or all other
 * members of its pool, have disappeared.
 */
const REJOIN_INTERVAL_MS = 5_000;
/**
 * Delay before the first retry of a failed join at startup. The delay doubles after each retry.
 * Once `retry_interval` has elapsed, retries continue at that fixed interval.
 */
const INITIAL_JOIN_BACKOFF_MS = 500;

interface StartJoinsOptions {
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
  readonly pools: GossipPools;
  readonly scope: Scope;
  /** Returns the size of this server's Raft configuration, or 0 before the cluster has formed. */
  readonly countConfiguredServers?: () => number;
  /** Called when the retries are exhausted. */
  readonly onExhausted: () => void;
  /** Called after each attempt to join the LAN pool, with the addresses that its lookups returned. */
  readonly onFound?: (addresses: readonly string[]) => void;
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
  countConfiguredServers = () => 0,
  onExhausted,
  onFound,
}: StartJoinsOptions): Promise<void> {
  const { join, datacenter } = config;
  const logger = platform.log.logger.named("agent");
  const lan: GossipJoinOptions = {
    pool: pools.lan,
    label: "LAN",
    now: join.startJoin,
    retry: { addresses: join.retryJoin, lookups: join.lookups },
    onFound,
    intervalMs: join.retryIntervalMs,
    maxAttempts: join.retryMax,
    // A cluster that has become smaller must not wait for its removed servers.
    countExpectedServers: () =>
      Math.min(config.bootstrapExpect, countConfiguredServers() || Number.POSITIVE_INFINITY),
    job: platform.jobs.add({
      name: "retry_join",
      isPassive: true,
      // Missing servers explain the failures, and are a problem of their own.
      isSuspended: () =>
        countLiveServers(pools.lan) < Math.max(1, config.bootstrapExpect, countConfiguredServers()),
    }),
    platform,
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
      retry: { addresses: join.retryJoinWan, lookups: join.lookupsWan },
      onFound: undefined,
      intervalMs: join.retryIntervalWanMs,
      maxAttempts: join.retryMaxWan,
      countExpectedServers: () => 0,
      job: platform.jobs.add({ name: "retry_join_wan", isPassive: true }),
    });
    scope.use(floodJoin({ lan: pools.lan, wan, datacenter, platform }));
  }
  for (const { job } of plans) scope.use(job);
  await Promise.all(plans.map(joinStartupPeers));
  for (const plan of plans) {
    scope.spawn(`join ${plan.label}`, async (signal) => {
      try {
        await runRetryJoinLoop(plan, signal);
      } catch (error) {
        logger.error("Max join retry exhausted, exiting", { error });
        onExhausted();
      }
    });
  }
}

interface FloodJoinOptions {
  readonly lan: GossipService;
  readonly wan: GossipService;
  readonly datacenter: string;
  readonly platform: Pick<Platform, "clock" | "jobs" | "log">;
}

/**
 * Joins the LAN pool's servers to the WAN pool, so that one `join -wan` covers all of them.
 * Equivalent to Consul's flood join.
 */
function floodJoin({ lan, wan, datacenter, platform }: FloodJoinOptions): Disposable {
  const task = new RecurringTask({
    clock: platform.clock,
    job: platform.jobs.add({ name: "WAN join" }),
    async run() {
      const missing = findMissingServers(lan, wan, datacenter);
      if (missing.length > 0) await wan.join(missing);
    },
    pauseMs: () => FLOOD_JOIN_INTERVAL_MS,
    failed: (error) =>
      platform.log.logger.warn("Failed to join servers to the WAN pool", { error }),
  });
  const watch = lan.onMember(({ change, member }) => {
    if ((change !== "join" && change !== "update") || parseServerTags(member) === undefined) return;
    const previous = wan.member(formatWanNodeName(member.name, datacenter));
    // The WAN pool needs much longer than the LAN pool to detect that the previous server is gone.
    if (previous !== undefined && holdsNameOf(previous, member)) wan.declareDead(previous.name);
    else task.next(0);
  });
  const wanWatch = wan.onMember(({ change, member }) => {
    if ((change !== "failed" && change !== "leave") || member.tags.get("dc") !== datacenter) return;
    if (member.name === wan.name) return;
    task.next(WAN_NAME_RECLAIM_DELAY_MS);
  });
  task.next(0);
  return {
    [Symbol.dispose]: () => {
      watch[Symbol.dispose]();
      wanWatch[Symbol.dispose]();
      task[Symbol.dispose]();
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

interface GossipJoinOptions {
  readonly pool: GossipService;
  /** `LAN` or `WAN`, for log messages. */
  readonly label: string;
  /** Addresses that are tried once. Failure aborts startup. */
  readonly now: readonly string[];
  /** Addresses and lookups that are retried in the background. */
  readonly retry: JoinTargets;
  readonly onFound: StartJoinsOptions["onFound"];
  readonly intervalMs: number;
  /** Maximum number of attempts, or 0 for no limit. */
  readonly maxAttempts: number;
  /** Returns the number of servers to wait for, or 0. */
  readonly countExpectedServers: () => number;
  readonly job: Job;
  readonly platform: NodePlatform;
  readonly logger: Logger;
}

/** Joins the `start_join` addresses. Rejects with code `unavailable` if none responds. */
async function joinStartupPeers({ pool, now, label, logger }: GossipJoinOptions): Promise<void> {
  if (now.length === 0) return;
  const { joined, errors } = await pool.join(now);
  if (joined === 0)
    throw new KvorumError("unavailable", `Cannot join ${label} pool: ${formatJoinErrors(errors)}`);
  logger.info("Join completed", { pool: label, members: joined });
}

/** Joins the `retry_join` addresses, and again whenever this agent is alone or knows no server. */
async function runRetryJoinLoop(plan: GossipJoinOptions, signal: AbortSignal): Promise<void> {
  const { pool, retry, intervalMs } = plan;
  const { clock } = plan.platform;
  if (retry.addresses.length + retry.lookups.length === 0) return plan.onFound?.([]);
  await joinUntilComplete(plan, signal);
  for (;;) {
    await sleepUnlessAborted(clock, Math.max(REJOIN_INTERVAL_MS, intervalMs), signal);
    if (signal.aborted || pool.stopped) return;
    if (!lacksServer(pool)) continue;
    const result = await joinRetryTargets(plan, signal);
    if (!signal.aborted) logJoin(plan, result, !lacksServer(pool));
  }
}

/**
 * Joins until an address has responded and the expected servers are known. A member that has found
 * this agent first is not enough, because it may know no others. Rejects with code `unavailable` if
 * the agent has met no member after `retry_max` attempts that had an address to try.
 */
async function joinUntilComplete(plan: GossipJoinOptions, signal: AbortSignal): Promise<void> {
  const { pool, intervalMs, maxAttempts, countExpectedServers, label } = plan;
  const { clock } = plan.platform;
  let attempts = 0;
  let waitedMs = 0;
  let hasMetMember = false;
  for (let round = 0; !signal.aborted && !pool.stopped; round++) {
    const result = await joinRetryTargets(plan, signal);
    if (signal.aborted) return;
    hasMetMember ||= !isAlone(pool);
    const hasServers = !lacksServer(pool) && countLiveServers(pool) >= countExpectedServers();
    if (result.joined > 0 && hasServers) return logJoin(plan, result, true);
    // Extra retries during the first interval let servers that start together find each other
    // quickly. They are not logged, and do not count toward `retry_max`.
    const leftMs = intervalMs - waitedMs;
    if (round === 0 || leftMs <= 0) {
      if (plan.retry.addresses.length + result.found.length > 0) attempts++;
      if (result.joined === 0 && !hasMetMember && maxAttempts > 0 && attempts >= maxAttempts)
        throw new KvorumError(
          "unavailable",
          `Cannot join ${label} pool: ${maxAttempts} attempts failed, the last with ${formatJoinErrors(result.errors)}`,
        );
      logJoin(plan, result, false);
    }
    const pauseMs = leftMs > 0 ? getBackoffMs(round, INITIAL_JOIN_BACKOFF_MS, leftMs) : intervalMs;
    await sleepUnlessAborted(clock, pauseMs, signal);
    waitedMs += pauseMs;
  }
}

async function joinRetryTargets(
  { pool, retry, platform, onFound, job }: GossipJoinOptions,
  signal: AbortSignal,
): Promise<JoinAttempt> {
  const attempt = await attemptJoin(pool, retry, platform, signal);
  onFound?.(attempt.found);
  const lookupErrors = attempt.failedLookups.map(({ lookup, error }) => `${lookup}: ${error}`);
  if (attempt.joined > 0) job.recordSuccess();
  else job.recordFailure(lookupErrors.join("; ") || formatJoinErrors(attempt.errors));
  return attempt;
}

function logJoin(
  { logger, label, intervalMs }: GossipJoinOptions,
  { joined, errors, failedLookups }: JoinAttempt,
  isComplete: boolean,
): void {
  for (const failure of failedLookups)
    logger.warn("Failed to look up addresses to join", { pool: label, ...failure });
  if (isComplete) logger.info("Join completed", { pool: label, members: joined });
  else if (joined === 0 && errors.length > 0)
    logger.warn("Join failed, will retry", {
      pool: label,
      afterMs: intervalMs,
      error: formatJoinErrors(errors),
    });
}

function isAlone(pool: GossipService): boolean {
  return !pool.members().some(({ name, status }) => name !== pool.name && status === "alive");
}

/** Servers that left do not remember their clients, so the clients must find them again. */
function lacksServer(pool: GossipService): boolean {
  return isAlone(pool) || countLiveServers(pool) === 0;
}

function countLiveServers(pool: GossipService): number {
  const isLiveServer = (member: PoolMember): boolean =>
    member.status === "alive" && parseServerTags(member) !== undefined;
  return pool.members().filter(isLiveServer).length;
}

function formatJoinErrors(errors: JoinResult["errors"]): string {
  return errors.map(({ address, message }) => `${address}: ${message}`).join("; ");
}
