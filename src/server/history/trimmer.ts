import { RecurringTask } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { NEUTRAL_WRITE, type RetentionRule } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { iterateOldestRows } from "../state/index.ts";

/** History can exceed its limits by what is written in this time. */
const CHECK_INTERVAL_MS = 200;
const IDLE_INTERVAL_MS = 3_600_000;
/** Other writes wait for a trim, so each command deletes only about this many entries. */
const ENTRIES_PER_TRIM = 2_000;

/** Keeps durable history within its rules, and within the part of the quota that is unused. */
export class HistoryTrimmer {
  readonly #context: ServerContext;
  #loop: RecurringTask | undefined;

  constructor(context: ServerContext) {
    this.#context = context;
  }

  /** Trims until the leadership term ends. */
  start(term: Scope): void {
    const { platform, state, logger } = this.#context;
    this.#loop = term.use(
      new RecurringTask({
        clock: platform.clock,
        run: () => this.#trim(),
        pauseMs: () =>
          state.tables.retention.rows.size > 0 ? CHECK_INTERVAL_MS : IDLE_INTERVAL_MS,
        failed: (error) => logger.warn("Failed to trim history", { error }),
      }),
    );
    this.wake();
  }

  /** Must be called after a rule was added. */
  wake(): void {
    this.#loop?.next(0);
  }

  async #trim(): Promise<void> {
    const { state, quota } = this.#context;
    const { retention, history } = state.tables;
    const getBytes = ({ prefix }: RetentionRule): number => history.rows.bytesUnder(prefix);
    // Rules get equal shares of the room. Smaller ones come first, and leave their rest to others.
    const rules = retention.rows.valuesUnder("").sort((a, b) => getBytes(a) - getBytes(b));
    let roomBytes = Math.max(0, quota.memory.quotaBytes - state.sizeBytes);
    for (const [at, rule] of rules.entries()) {
      const keptBytes = Math.min(getBytes(rule), rule.maxBytes, roomBytes / (rules.length - at));
      roomBytes -= keptBytes;
      const upTo = this.#findTrimIndex(rule, getBytes(rule) - keptBytes);
      if (upTo > 0)
        await propose(this.#context, "history.trim", { prefix: rule.prefix, upTo }, NEUTRAL_WRITE);
    }
  }

  /** Returns the index up to which to delete, or 0. Asks for another run if that is not enough. */
  #findTrimIndex({ prefix, maxAgeMs }: RetentionRule, excessBytes: number): number {
    const { state, platform } = this.#context;
    const oldestTimeMs = platform.clock.wall() - maxAgeMs;
    const trimmed = { upTo: 0, bytes: 0, entries: 0 };
    for (const row of iterateOldestRows(state.tables, prefix)) {
      if (trimmed.bytes >= excessBytes && row.timeMs >= oldestTimeMs) break;
      if (trimmed.entries >= ENTRIES_PER_TRIM) {
        this.wake();
        break;
      }
      trimmed.upTo = row.index;
      trimmed.bytes += state.tables.history.measure(row);
      trimmed.entries += Math.max(1, row.before.length);
    }
    return trimmed.upTo;
  }
}
