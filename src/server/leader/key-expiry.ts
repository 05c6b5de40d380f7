import { RecurringTask } from "../../lib/platform/index.ts";
import type { ByteString } from "../../lib/util/byte-string.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { type KeyLifetime, SAFE_TO_REPEAT } from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { listDueTimers, readExpiryClock } from "../state/index.ts";

/** A key is late by up to two of these intervals: one to start its timer, and one to delete it. */
const POLL_MS = 100;
const IDLE_POLL_MS = 3_600_000;
/** How often the clock is recorded while timers exist. A restart loses the time since then. */
const CHECKPOINT_MS = 5_000;
/** How much faster one server's monotonic clock may run than another's. NTP causes up to 0.1%. */
const MAX_CLOCK_DRIFT = 0.005;
/**
 * Distinguishes a delayed log entry from clock drift. A reading counts as delayed if it is behind
 * the local estimate by more than this fraction of the time since the last undelayed reading.
 */
const MAX_PROMPT_LAG_RATIO = 0.1;
/** Keys per command. Later writes wait for the command, so it must take only milliseconds. */
const MIN_BATCH_KEYS = 512;
const MAX_BATCH_KEYS = 4_096;

interface ClockReading {
  readonly clockId: string | undefined;
  readonly appliedAt: number;
  readonly offsetMs: number;
}

/**
 * Deletes keys whose lifetime has passed. Every server extrapolates the replicated expiry clock
 * with its monotonic clock, so a new leader continues where the previous one stopped.
 */
export class KeyExpiry {
  readonly #context: ServerContext;
  /** The expiry clock minus this server's monotonic clock. */
  #offsetMs = 0;
  #lastPromptReading: ClockReading | undefined;
  /** Writes with a lifetime since the last batch. Batches grow by as much, in order to keep up. */
  #recentWrites = 0;
  #idleLoop: RecurringTask | undefined;

  constructor(context: ServerContext) {
    this.#context = context;
    this.setClock();
  }

  /**
   * Continues from a recorded reading. It was taken earlier, so this can only delay an expiry. Each
   * reading of one clock is a lower bound for it, so a late one does not undo a better bound.
   */
  setClock(clockMs = readExpiryClock(this.#context.state.tables).clockMs, clockId?: string): void {
    const now = this.#context.platform.clock.now();
    const offsetMs = clockMs - now;
    const last = this.#lastPromptReading;
    if (clockId !== undefined && clockId === last?.clockId) {
      const elapsedMs = now - last.appliedAt;
      // Adopt readings that are only slightly behind. Otherwise, clock drift would accumulate.
      if (last.offsetMs - offsetMs > elapsedMs * MAX_PROMPT_LAG_RATIO) {
        this.#offsetMs = last.offsetMs - elapsedMs * MAX_CLOCK_DRIFT;
        return;
      }
    }
    this.#offsetMs = offsetMs;
    this.#lastPromptReading = { clockId, appliedAt: now, offsetMs };
  }

  recordWrite(): void {
    this.#recentWrites += 1;
    this.#idleLoop?.next(POLL_MS);
    this.#idleLoop = undefined;
  }

  /** Returns `undefined` if the key is missing or permanent. Rejects on a follower. */
  async readLifetime(key: ByteString): Promise<KeyLifetime | undefined> {
    const { raft, state } = this.#context;
    await raft.readBarrier();
    const expiresAfterMs = state.tables.kv.rows.get(key)?.expiresAfterMs;
    if (expiresAfterMs === undefined) return undefined;
    const deadlineMs = state.tables.keyTimers.rows.get(key)?.deadlineMs ?? 0;
    const remainingMs = deadlineMs === 0 ? expiresAfterMs : deadlineMs - this.#readClock();
    return { expiresAfterMs, remainingMs: Math.max(0, remainingMs) };
  }

  /** Returns how long the oldest expired key has waited for its deletion, or 0 if there is none. */
  getOverdueMs(): number {
    const clockMs = this.#readClock();
    const [oldest] = listDueTimers(this.#context.state.tables, clockMs, 1);
    return oldest === undefined ? 0 : clockMs - oldest.deadlineMs;
  }

  /** Expires keys until the leadership term ends. */
  start(term: Scope): void {
    const { platform, logger, state } = this.#context;
    const hasTimers = (): boolean => state.tables.keyTimers.rows.size > 0;
    let checkpointAt = 0;
    const loop: RecurringTask = new RecurringTask({
      clock: platform.clock,
      job: platform.jobs.add({ name: "key expiry" }),
      run: async () => {
        const now = platform.clock.now();
        if (!hasTimers() || (now < checkpointAt && !this.#hasWork(1))) return;
        await this.#proposeBatch();
        checkpointAt = now + CHECKPOINT_MS;
        if (this.#hasWork(MIN_BATCH_KEYS)) loop.next(0);
      },
      pauseMs: () => {
        // A long command emits its events before its timers become visible.
        if (hasTimers() || state.isApplying || term.closed) return POLL_MS;
        this.#idleLoop = loop;
        return IDLE_POLL_MS;
      },
      failed: (error) => logger.warn("Failed to expire keys", { error }),
    });
    this.#recentWrites = 0;
    term.use(loop).next(0);
  }

  #readClock(): number {
    return Math.round(this.#context.platform.clock.now() + this.#offsetMs);
  }

  /** Reports whether at least `count` timers are pending or due. */
  #hasWork(count: number): boolean {
    const { tables } = this.#context.state;
    const due = listDueTimers(tables, this.#readClock(), count);
    return tables.keyTimers.by.pending.size + due.length >= count;
  }

  async #proposeBatch(): Promise<void> {
    const { raft, state } = this.#context;
    const offsetMs = this.#offsetMs;
    const clockId = `${raft.status().term}/${offsetMs}`;
    const limit = Math.min(MIN_BATCH_KEYS + this.#recentWrites, MAX_BATCH_KEYS);
    this.#recentWrites = 0;
    const body = { clockMs: this.#readClock(), clockId, appliedIndex: state.lastIndex, limit };
    const index = unwrapWriteOutcome(
      await propose(this.#context, "kv.expire", body, SAFE_TO_REPEAT),
    );
    // This server knows when it took its own reading, so the commit's duration is not lost.
    const isLatest = index > 0 && index === readExpiryClock(state.tables).index;
    if (isLatest) this.#offsetMs = offsetMs;
  }
}
