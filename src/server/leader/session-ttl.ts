import type { Deadline, Deadlines } from "../../cluster/rpc/index.ts";
import { LostTime } from "../../lib/platform/index.ts";
import { parseDurationMs } from "../../lib/util/duration.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { Session } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { invalidateRetryMs, maxInvalidateAttempts, ttlMultiplier } from "../limits.ts";

/**
 * Ends sessions whose TTL ran out. Only the leader's count: a new leader starts every session anew, so a session may
 * live longer over a change of leader, never shorter. Consul api-docs, sessions: it ends between one and two TTLs. While the leader stood still nobody could
 * renew: sessions get that time again.
 */
export class SessionTimers {
  readonly #context: ServerContext;
  readonly #deadlines: Deadlines;
  readonly #timers = new Map<string, Deadline>();
  /** Sessions whose end is on its way through the log. */
  readonly #ending = new Map<string, Promise<void>>();
  #running = false;
  #lost: LostTime | undefined;

  constructor(context: ServerContext, deadlines: Deadlines) {
    this.#context = context;
    this.#deadlines = deadlines;
  }

  get size(): number {
    return this.#timers.size;
  }

  /** Starts with all sessions that there are; ends with the scope. */
  start(term: Scope): void {
    this.#running = true;
    this.#lost = term.use(new LostTime(this.#context.platform.clock));
    for (const session of this.#context.state.sessions.list().value) this.reset(session);
    term.defer(() => {
      this.#running = false;
      for (const id of [...this.#timers.keys()]) this.cancel(id);
    });
  }

  /** Gives the session its whole time again. Nothing happens on a server that does not lead. */
  reset(session: Session): void {
    if (!this.#running) return;
    this.cancel(session.id);
    const ttlMs = session.ttl === "" ? 0 : parseDurationMs(session.ttl);
    if (ttlMs <= 0) return;
    const wait = Math.max(ttlMs, this.#context.settings.sessionTtlMinMs) * ttlMultiplier;
    this.#set(session.id, wait, 0);
  }

  isEnding(id: string): boolean {
    return this.#ending.has(id);
  }

  /** Resolves when no end of this session is under way. */
  async ended(id: string): Promise<void> {
    await this.#ending.get(id);
  }

  cancel(id: string): void {
    const timer = this.#timers.get(id);
    if (timer === undefined) return;
    this.#deadlines.cancel(timer);
    this.#timers.delete(id);
    this.#context.meters.sessionActive.set(this.#timers.size);
  }

  #set(id: string, afterMs: number, attempt: number): void {
    const before = this.#lost?.totalMs ?? 0;
    const due = (): void => {
      const lostMs = Math.min((this.#lost?.totalMs ?? 0) - before, afterMs);
      if (lostMs > 0 && attempt === 0) this.#set(id, lostMs, attempt);
      else this.#expire(id, attempt);
    };
    this.#timers.set(id, this.#deadlines.add(afterMs, due));
    this.#context.meters.sessionActive.set(this.#timers.size);
  }

  #expire(id: string, attempt: number): void {
    this.#timers.delete(id);
    const { clock } = this.#context.platform;
    const began = clock.now();
    const ending = propose(this.#context, "session.destroy", { id }).then(
      () => {
        this.#context.logger.debug("Session ended: its TTL ran out", { session: id });
        this.#context.meters.sessionInvalidate.observe(clock.now() - began);
      },
      (error: unknown) => {
        if (!this.#running) return;
        this.#context.logger.error("Cannot destroy expired session", { session: id, error: messageOf(error) });
        if (attempt + 1 < maxInvalidateAttempts && !this.#timers.has(id)) this.#set(id, invalidateRetryMs * 2 ** attempt, attempt + 1);
      },
    );
    this.#ending.set(
      id,
      ending.finally(() => this.#ending.delete(id)),
    );
  }
}
