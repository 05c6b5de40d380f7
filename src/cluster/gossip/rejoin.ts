import {
  type Clock,
  type Logger,
  type RandomSource,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { toGossipAddress } from "./ip.ts";
import type { PushPullManager } from "./join.ts";
import type { SerfSnapshotState } from "./snapshot.ts";

interface RejoinDeps {
  readonly self: string;
  readonly pushPulls: PushPullManager;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly log: Logger;
  readonly retryIntervalMs: number;
  readonly isAlone: () => boolean;
}

/**
 * Rejoins the pool by contacting the members saved in the snapshot, starting with those that were
 * alive. Retries until a member responds or this node learns of another live member.
 */
export async function rejoinGossipPool(
  saved: Pick<SerfSnapshotState, "alive" | "failed">,
  deps: RejoinDeps,
  signal: AbortSignal,
): Promise<void> {
  const { pushPulls, random, log, self } = deps;
  const [alive = [], failed = []] = [saved.alive, saved.failed].map((map) =>
    [...map].filter(([name]) => name !== self),
  );
  const members = alive.length + failed.length;
  const candidates: (readonly [name: string, address: string])[] = [];
  let aliveRemaining = 0;
  while (members > 0 && !signal.aborted && deps.isAlone()) {
    if (candidates.length === 0) {
      candidates.push(...alive, ...failed);
      aliveRemaining = alive.length;
    }
    const [name, address] = candidates.splice(
      random.int(aliveRemaining > 0 ? aliveRemaining-- : candidates.length),
      1,
    )[0] ?? ["", ""];
    try {
      const colon = address.lastIndexOf(":");
      const to = toGossipAddress(
        address.slice(0, colon).replace(/^\[|\]$/g, ""),
        Number(address.slice(colon + 1)),
      );
      await pushPulls.exchange(to, { join: true, ignoreOld: false });
      return log.info("Rejoined the pool", { by: name, address });
    } catch (error) {
      log.debug("Failed to rejoin through a previously known member", {
        name,
        address,
        error: getErrorMessage(error),
      });
    }
    if (candidates.length > 0) continue;
    log.warn("No known member responded; retrying", { members });
    await sleepUnlessAborted(deps.clock, deps.retryIntervalMs, signal);
  }
}
