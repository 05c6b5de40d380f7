import {
  type GossipService,
  type JoinResult,
  type PoolMember,
  parseServerTags,
} from "../../../cluster/gossip/index.ts";
import { type Clock, type Logger, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { INITIAL_JOIN_BACKOFF_MS, REJOIN_INTERVAL_MS } from "../limits.ts";

export interface GossipJoinOptions {
  readonly pool: GossipService;
  /** `LAN` or `WAN`, for log messages. */
  readonly label: string;
  /** Addresses that are tried once. Failure aborts startup. */
  readonly now: readonly string[];
  /** Addresses that are retried in the background. */
  readonly retry: readonly string[];
  readonly intervalMs: number;
  /** Maximum number of attempts, or 0 for no limit. */
  readonly maxAttempts: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Joins the `start_join` addresses. Rejects with code `unavailable` if none responds. */
export async function joinStartupPeers({
  pool,
  now,
  label,
  logger,
}: GossipJoinOptions): Promise<void> {
  if (now.length === 0) return;
  const { joined, errors } = await pool.join(now);
  if (joined === 0)
    throw new KvorumError("unavailable", `Cannot join ${label} pool: ${formatJoinErrors(errors)}`);
  logger.info("Join completed", { pool: label, members: joined });
}

/**
 * Tries the `retry_join` addresses until another member is found. Starts over whenever this agent
 * is the only member of the pool, or knows no live server. Rejects with code `unavailable` after
 * `retry_max` failed attempts.
 */
export async function runRetryJoinLoop(
  plan: GossipJoinOptions,
  signal: AbortSignal,
): Promise<void> {
  const { pool, retry, intervalMs, maxAttempts: most, label, logger } = plan;
  if (retry.length === 0) return;
  let hasJoined = false;
  for (let attempt = 1; !signal.aborted && !pool.stopped; attempt++) {
    const isCutOff = hasJoined ? lacksServer : isAlone;
    if (isCutOff(pool)) {
      const { joined, errors } = await pool.join(retry);
      if (signal.aborted) return;
      if (!isCutOff(pool)) {
        logger.info("Join completed", { pool: label, members: joined });
        hasJoined = true;
      } else if (!hasJoined && joined === 0 && most > 0 && attempt >= most) {
        throw new KvorumError(
          "unavailable",
          `Cannot join ${label} pool: ${most} attempts failed, the last with ${formatJoinErrors(errors)}`,
        );
      } else if (joined === 0)
        logger.warn("Join failed, will retry", {
          pool: label,
          afterMs: intervalMs,
          error: formatJoinErrors(errors),
        });
    } else hasJoined = true;
    if (attempt === 1 && !hasJoined) await retryDuringFirstInterval(plan, signal);
    else
      await sleepUnlessAborted(
        plan.clock,
        hasJoined ? Math.max(REJOIN_INTERVAL_MS, intervalMs) : intervalMs,
        signal,
      );
  }
}

/**
 * Retries the join with a short backoff until the first `retry_interval` has elapsed. This lets
 * servers that start at the same time find each other quickly. These retries do not count toward
 * `retry_max`.
 */
async function retryDuringFirstInterval(
  { pool, retry, intervalMs, clock }: GossipJoinOptions,
  signal: AbortSignal,
): Promise<void> {
  let left = intervalMs;
  for (let attempt = 0; left > 0 && !signal.aborted && !pool.stopped; attempt++) {
    const pauseMs = getBackoffMs(attempt, INITIAL_JOIN_BACKOFF_MS, left);
    await sleepUnlessAborted(clock, pauseMs, signal);
    left -= pauseMs;
    if (!isAlone(pool)) return;
    if (left > 0 && !signal.aborted) await pool.join(retry);
  }
}

function isAlone(pool: GossipService): boolean {
  return !pool.members().some(({ name, status }) => name !== pool.name && status === "alive");
}

/** Servers that left do not remember their clients, so the clients must find them again. */
function lacksServer(pool: GossipService): boolean {
  const isLiveServer = (member: PoolMember): boolean =>
    member.status === "alive" && parseServerTags(member) !== undefined;
  return isAlone(pool) || !pool.members().some(isLiveServer);
}

function formatJoinErrors(errors: JoinResult["errors"]): string {
  return errors.map(({ address, message }) => `${address}: ${message}`).join("; ");
}
