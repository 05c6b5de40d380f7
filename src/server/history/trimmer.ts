import { RecurringTask, TimeSlicer } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { NEUTRAL_WRITE, type RetentionRule, SAFE_TO_REPEAT } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { getReserveBytes } from "../quota/capacity.ts";
import { HISTORY_RESERVE_RATIO } from "../quota/limits.ts";
import { iterateOldestRows, measureLatestChange } from "../state/index.ts";
import { HistoryMeter, type PrefixDemand, shareRoom } from "./budget.ts";

/** History can exceed its limits by what is written in this time. */
const CHECK_INTERVAL_MS = 200;
const IDLE_INTERVAL_MS = 3_600_000;
/** Other writes wait for a trim, so each command deletes only about this many entries. */
const ENTRIES_PER_TRIM = 2_000;

interface RuleDemand extends PrefixDemand {
  readonly rule: RetentionRule;
  /** The size of its history when it was measured. */
  readonly bytes: number;
}

/** Keeps durable history within its rules, and within the room that the store leaves. */
export class HistoryTrimmer {
  readonly #context: ServerContext;
  #loop: RecurringTask | undefined;

  constructor(context: ServerContext) {
    this.#context = context;
  }

  /** Trims until the leadership term ends. */
  start(term: Scope): void {
    const { platform, state, logger } = this.#context;
    const meters = new Map<string, HistoryMeter>();
    this.#loop = term.use(
      new RecurringTask({
        clock: platform.clock,
        job: platform.jobs.add({ name: "history trimming" }),
        run: () => this.#trim(meters, term),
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

  async #trim(meters: Map<string, HistoryMeter>, term: Scope): Promise<void> {
    const { state, quota, logger } = this.#context;
    const { quotaBytes } = quota.memory;
    const reserveBytes = getReserveBytes(quotaBytes);
    const roomBytes = quotaBytes + reserveBytes * HISTORY_RESERVE_RATIO - state.sizeBytes;
    const demands = await this.#measure(meters, roomBytes);
    // The quota holds room for the latest changes, but upkeep can still add a whole reserve.
    const shares = shareRoom(demands, roomBytes, reserveBytes);
    for (const { rule, bytes, wantedBytes, keptBytes } of shares) {
      const { prefix } = rule;
      const { retention, history } = state.tables;
      if (term.closed || retention.rows.get(prefix) !== rule) continue;
      // Changes since the measurement wait for the next run, because they may be exempt.
      const excessBytes = Math.min(bytes, history.rows.bytesUnder(prefix)) - keptBytes;
      const { upTo, isEarly } = this.#findTrim(rule, excessBytes);
      if (upTo === 0) continue;
      const shortenedBy = keptBytes < wantedBytes ? "quota" : "size";
      const body = { prefix, upTo, ...(isEarly && ({ shortenedBy } as const)) };
      await propose(this.#context, "history.trim", body, SAFE_TO_REPEAT, NEUTRAL_WRITE);
      if (!rule.shortenedBy && state.tables.retention.rows.get(prefix)?.shortenedBy)
        logger.warn("Dropped history before its age", { prefix, limit: shortenedBy });
    }
  }

  /** Returns the demands of all rules as of one index. Reads no rows while everything fits. */
  async #measure(meters: Map<string, HistoryMeter>, roomBytes: number): Promise<RuleDemand[]> {
    const { retention, history } = this.#context.state.tables;
    for (const prefix of meters.keys())
      if (retention.rows.get(prefix) === undefined) meters.delete(prefix);
    const demands = retention.rows.valuesUnder("").map((rule) => {
      const bytes = history.rows.bytesUnder(rule.prefix);
      const latest = measureLatestChange(history, rule.prefix);
      return { rule, bytes, latest, wantedBytes: bytes, essentialBytes: 0 };
    });
    const isShort = history.rows.bytes > roomBytes;
    const exceeding = demands.filter(({ rule, bytes }) => isShort || bytes > rule.maxBytes);
    if (exceeding.length === 0) return demands;
    const rows = history.rows.freeze();
    const slicer = new TimeSlicer(this.#context.platform.clock);
    for (const demand of exceeding) {
      const meter = meters.get(demand.rule.prefix) ?? new HistoryMeter();
      meters.set(demand.rule.prefix, meter);
      Object.assign(demand, await slicer.drive(meter.measure(demand.rule, rows, demand.bytes)));
    }
    return demands;
  }

  /** Returns the index up to which to delete, or 0. Asks for another run if that is not enough. */
  #findTrim(
    { prefix, maxAgeMs }: RetentionRule,
    excessBytes: number,
  ): { readonly upTo: number; readonly isEarly: boolean } {
    const { state, platform } = this.#context;
    const oldestTimeMs = platform.clock.wall() - maxAgeMs;
    const trimmed = { upTo: 0, bytes: 0, entries: 0, isEarly: false };
    for (const row of iterateOldestRows(state.tables, prefix)) {
      if (trimmed.bytes >= excessBytes && row.timeMs >= oldestTimeMs) break;
      if (trimmed.entries >= ENTRIES_PER_TRIM) {
        this.wake();
        break;
      }
      if (row.timeMs >= oldestTimeMs) this.#context.metrics.historyEvicted.add(1);
      trimmed.upTo = row.index;
      trimmed.isEarly = row.timeMs >= oldestTimeMs;
      trimmed.bytes += state.tables.history.measure(row);
      trimmed.entries += Math.max(1, row.before.length);
    }
    return trimmed;
  }
}
