import type { Deadline } from "../../cluster/rpc/index.ts";
import { runInBackground } from "../../lib/util/background.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { propose, type ServerContext } from "../context.ts";
import { TOMBSTONE_GRANULARITY_MS, TOMBSTONE_TTL_MS } from "../limits.ts";

interface Bin {
  upTo: number;
  readonly deadline: Deadline;
}

/**
 * Reaps KV tombstones after their TTL. Uses a Raft command so that all servers delete the same
 * ones.
 */
export class TombstoneGc {
  readonly #context: ServerContext;
  /**
   * Pending tombstones, bucketed by expiry time so that each bucket needs only one reap command.
   */
  readonly #bins = new Map<number, Bin>();
  #running = false;

  constructor(context: ServerContext) {
    this.#context = context;
  }

  /**
   * Starts collection. A new leader does not know the age of existing tombstones, so it gives them
   * a full TTL.
   */
  start(term: Scope): void {
    this.#running = true;
    this.hint(this.#context.state.lastIndex);
    term.defer(() => {
      this.#running = false;
      for (const bin of this.#bins.values()) this.#context.rpc.deadlines.cancel(bin.deadline);
      this.#bins.clear();
    });
  }

  /** Records that tombstones were created at this index. */
  hint(index: number): void {
    if (!this.#running) return;
    const now = this.#context.platform.clock.now();
    const step = Math.ceil((now + TOMBSTONE_TTL_MS) / TOMBSTONE_GRANULARITY_MS);
    const bin = this.#bins.get(step);
    if (bin !== undefined) {
      bin.upTo = Math.max(bin.upTo, index);
      return;
    }
    const deadline = this.#context.rpc.deadlines.add(step * TOMBSTONE_GRANULARITY_MS - now, () =>
      this.#reap(step),
    );
    this.#bins.set(step, { upTo: index, deadline });
  }

  #reap(step: number): void {
    const bin = this.#bins.get(step);
    this.#bins.delete(step);
    if (bin === undefined || !this.#running) return;
    const { clock } = this.#context.platform;
    const startedAt = clock.now();
    const reaped = propose(this.#context, "kv.reap", { upTo: bin.upTo }).then(() =>
      this.#context.metrics.reap.observe(clock.now() - startedAt),
    );
    runInBackground(reaped, (error) =>
      this.#context.logger.warn("Failed to delete tombstones", {
        upTo: bin.upTo,
        error: getErrorMessage(error),
      }),
    );
  }
}
