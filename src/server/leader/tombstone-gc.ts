import { RecurringTask } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";
import { freeTombstones } from "../free-tombstones.ts";
import { TOMBSTONE_GRANULARITY_MS, TOMBSTONE_TTL_MS } from "../limits.ts";

/** The tombstones that expire at about the same time. */
interface Bin {
  /** Monotonic time in milliseconds. */
  readonly dueAt: number;
  upTo: number;
}

/**
 * Reaps KV tombstones after their TTL. Uses Raft commands so that all servers delete the same
 * ones. Followers also track the age of tombstones, so an election does not restart their TTL.
 */
export class TombstoneGc {
  readonly #context: ServerContext;
  /** Oldest first. Holds one TTL of bins, and the newest bin that is due. */
  #bins: Bin[] = [];

  constructor(context: ServerContext) {
    this.#context = context;
    this.reset();
  }

  /** Gives all tombstones a full TTL, because their age is unknown after loading a snapshot. */
  reset(): void {
    this.#bins = [];
    this.hint(this.#context.state.lastIndex);
  }

  /** Reaps tombstones until the leadership term ends. */
  start(term: Scope): void {
    const { platform, logger } = this.#context;
    const loop = new RecurringTask({
      clock: platform.clock,
      job: platform.jobs.add({ name: "tombstone cleanup" }),
      run: () => this.#reap(),
      pauseMs: () => {
        if (this.#bins[0] === undefined) return TOMBSTONE_TTL_MS;
        const waitMs = this.#bins[0].dueAt - platform.clock.now();
        return waitMs > 0 ? Math.ceil(waitMs) : TOMBSTONE_GRANULARITY_MS;
      },
      failed: (error) => logger.warn("Failed to delete tombstones", { error }),
    });
    term.use(loop).next(0);
  }

  /** Records that tombstones were created at this index. */
  hint(index: number): void {
    const now = this.#context.platform.clock.now();
    const step = Math.ceil((now + TOMBSTONE_TTL_MS) / TOMBSTONE_GRANULARITY_MS);
    const dueAt = step * TOMBSTONE_GRANULARITY_MS;
    const newest = this.#bins.at(-1);
    if (newest?.dueAt === dueAt) newest.upTo = index;
    else this.#bins.push({ dueAt, upTo: index });
    this.#mergeDueBins(now);
  }

  #mergeDueBins(now: number): void {
    while (this.#bins[1] !== undefined && this.#bins[1].dueAt <= now) this.#bins.shift();
  }

  async #reap(): Promise<void> {
    const { platform, state, metrics, raft } = this.#context;
    const startedAt = platform.clock.now();
    this.#mergeDueBins(startedAt);
    const [bin] = this.#bins;
    if (bin === undefined || bin.dueAt > startedAt) return;
    if (state.tables.tombstones.rows.size > 0) {
      await freeTombstones(raft, bin.upTo);
      metrics.reap.observe(platform.clock.now() - startedAt);
    }
    if (this.#bins[0] === bin) this.#bins.shift();
  }
}
