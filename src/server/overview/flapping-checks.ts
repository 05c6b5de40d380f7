// Finds the checks that keep changing their status. Each server counts the changes that it applies.

import type { Clock } from "../../lib/platform/index.ts";
import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { isMaintenanceCheck, type JournalPayload, SERF_CHECK_ID } from "../../model/index.ts";

/** Three failures with their recoveries. */
const MIN_CHANGES = 6;
/** A check that keeps its status for this long is steady. */
const STEADY_AFTER_MS = 120_000;
/** A server that catches up applies hours of changes at once, which count as one. */
const MIN_GAP_MS = 500;
const MAX_TRACKED_CHECKS = 10_000;

export interface CheckChanges {
  readonly node: string;
  readonly checkId: string;
  readonly count: number;
  /** The Unix time in milliseconds of the first change. */
  readonly since: number;
  /** The monotonic time of the last change. */
  readonly changedAt: number;
  /** The first line of the last failure's output. */
  readonly failure: string;
}

export class FlappingCheckTracker {
  readonly #clock: Pick<Clock, "now" | "wall">;
  readonly #changes = new LruCache<string, CheckChanges>(MAX_TRACKED_CHECKS);

  constructor(clock: Pick<Clock, "now" | "wall">) {
    this.#clock = clock;
  }

  record(event: Extract<JournalPayload, { readonly kind: "check" }>): void {
    const { node, check: checkId, status, before, output } = event;
    // Status reports a failed member or a maintenance as a separate problem.
    if (checkId === SERF_CHECK_ID || isMaintenanceCheck(checkId)) return;
    const key = JSON.stringify([node, checkId]);
    // A check that is registered again starts as critical, as in each deployment.
    if (before === "") return void this.#changes.delete(key);
    const now = this.#clock.now();
    const known = this.#changes.peek(key);
    const run = known && now - known.changedAt < STEADY_AFTER_MS ? known : undefined;
    if (run !== undefined && now - run.changedAt < MIN_GAP_MS) return;
    this.#changes.set(key, {
      node,
      checkId,
      count: (run?.count ?? 0) + 1,
      since: run?.since ?? Math.round(this.#clock.wall()),
      changedAt: now,
      failure: status === "passing" ? (run?.failure ?? "") : output,
    });
  }

  /** Returns the checks that flap. Some may have been deregistered since. */
  list(): readonly CheckChanges[] {
    const cutoff = this.#clock.now() - STEADY_AFTER_MS;
    const flapping: CheckChanges[] = [];
    // The cache lists the most recent entries first.
    for (const changes of this.#changes.values()) {
      if (changes.changedAt <= cutoff) break;
      if (changes.count >= MIN_CHANGES) flapping.push(changes);
    }
    return flapping;
  }
}
