import type { Deadline, DeadlineScheduler } from "../../cluster/rpc/index.ts";
import { ProcessPauseTracker } from "../../lib/platform/index.ts";
import { parseDurationMs } from "../../lib/util/duration.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { Session } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import {
  MAX_SESSION_INVALIDATE_ATTEMPTS,
  SESSION_INVALIDATE_RETRY_MS,
  SESSION_TTL_MULTIPLIER,
} from "../limits.ts";

/**
 * Destroys sessions whose TTL has expired. As in Consul, a session expires after one to two TTLs.
 * The timers run only on the leader and are reset after an election, so a failover never shortens a
 * session. If the leader's event loop stalls, the timers are extended by the duration of the stall.
 */
export class SessionTimers {
  readonly #context: ServerContext;
  readonly #deadlines: DeadlineScheduler;
  readonly #timers = new Map<string, Deadline>();
  /** Sessions whose destroy command is in flight. */
  readonly #ending = new Map<string, Promise<void>>();
  #running = false;
  #lost: ProcessPauseTracker | undefined;

  constructor(context: ServerContext, deadlines: DeadlineScheduler) {
    this.#context = context;
    this.#deadlines = deadlines;
  }

  get size(): number {
    return this.#timers.size;
  }

  /** Starts timers for all existing sessions. They stop when the scope closes. */
  start(term: Scope): void {
    this.#running = true;
    this.#lost = term.use(new ProcessPauseTracker(this.#context.platform.clock));
    for (const session of this.#context.state.sessions.list().value) this.reset(session);
    term.defer(() => {
      this.#running = false;
      for (const id of [...this.#timers.keys()]) this.cancel(id);
    });
  }

  /** Restarts the session's TTL. Does nothing on a follower. */
  reset(session: Session): void {
    if (!this.#running) return;
    this.cancel(session.id);
    const ttlMs = session.ttl === "" ? 0 : parseDurationMs(session.ttl);
    if (ttlMs <= 0) return;
    const wait = Math.max(ttlMs, this.#context.settings.sessionTtlMinMs) * SESSION_TTL_MULTIPLIER;
    this.#schedule(session.id, wait, 0);
  }

  isEnding(id: string): boolean {
    return this.#ending.has(id);
  }

  /** Resolves when no destroy command for the session is in flight. */
  async waitForPendingDestroy(id: string): Promise<void> {
    await this.#ending.get(id);
  }

  cancel(id: string): void {
    const timer = this.#timers.get(id);
    if (timer === undefined) return;
    this.#deadlines.cancel(timer);
    this.#timers.delete(id);
    this.#context.metrics.sessionActive.set(this.#timers.size);
  }

  #schedule(id: string, afterMs: number, attempt: number): void {
    const before = this.#lost?.totalMs ?? 0;
    const due = (): void => {
      const lostMs = Math.min((this.#lost?.totalMs ?? 0) - before, afterMs);
      if (lostMs > 0 && attempt === 0) this.#schedule(id, lostMs, attempt);
      else this.#expire(id, attempt);
    };
    this.#timers.set(id, this.#deadlines.add(afterMs, due));
    this.#context.metrics.sessionActive.set(this.#timers.size);
  }

  #expire(id: string, attempt: number): void {
    this.#timers.delete(id);
    const { clock } = this.#context.platform;
    const startedAt = clock.now();
    const ending = propose(this.#context, "session.destroy", { id }).then(
      () => {
        this.#context.logger.debug("Session TTL expired", { session: id });
        this.#context.metrics.sessionInvalidate.observe(clock.now() - startedAt);
      },
      (error: unknown) => {
        if (!this.#running) return;
        this.#context.logger.error("Failed to destroy expired session", {
          session: id,
          error: getErrorMessage(error),
        });
        if (attempt + 1 < MAX_SESSION_INVALIDATE_ATTEMPTS && !this.#timers.has(id))
          this.#schedule(id, SESSION_INVALIDATE_RETRY_MS * 2 ** attempt, attempt + 1);
      },
    );
    this.#ending.set(
      id,
      ending.finally(() => this.#ending.delete(id)),
    );
  }
}
