import type { Clock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { TaskLogChunk } from "../../model/workload/index.ts";
import { Condition } from "./condition.ts";
import { LOG_SESSION_IDLE_TIMEOUT_MS, MAX_LOG_BUFFER_BYTES, MAX_LOG_SESSIONS } from "./limits.ts";

/**
 * Approximate memory overhead of a log line, excluding its text. It makes empty lines count toward
 * the buffer limit.
 */
const LINE_OVERHEAD_BYTES = 160;

interface Session {
  chunks: TaskLogChunk[];
  bytes: number;
  /** Wakes readers waiting for data and writers waiting for buffer space. */
  readonly changed: Condition;
  end: Disposable;
}

/** Relays task logs from nodes to the clients that requested them. Nothing is persisted. */
export class TaskLogBroker {
  readonly #clock: Clock;
  readonly #sessions = new Map<string, Session>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Ends all sessions when this server loses leadership. An open session would delay process exit.
   */
  close(): void {
    for (const [id, session] of this.#sessions) {
      this.#sessions.delete(id);
      session.end[Symbol.dispose]();
      session.changed.notify();
    }
  }

  /**
   * Returns the buffered log chunks. If there are none, waits up to `waitMs` for a chunk to arrive.
   * If `begin` is true, opens the session first. Rejects with code `unavailable` if the session is
   * unknown to this leader or has ended.
   */
  async take({
    session: id,
    begin,
    waitMs,
  }: {
    readonly session: string;
    readonly begin: boolean;
    readonly waitMs: number;
  }): Promise<readonly TaskLogChunk[]> {
    const session = begin ? this.#begin(id) : this.#sessions.get(id);
    if (session === undefined)
      throw new KvorumError("unavailable", "The leader has changed: request the logs again");
    this.#resetIdleTimer(id, session);
    if (session.chunks.length === 0 && waitMs > 0)
      await session.changed.next(Math.min(waitMs, LOG_SESSION_IDLE_TIMEOUT_MS / 2));
    const { chunks } = session;
    session.chunks = [];
    session.bytes = 0;
    session.changed.notify();
    return chunks;
  }

  /**
   * Buffers chunks and resolves when there is space for more. Resolves to `false` if the session
   * has ended.
   */
  async push(id: string, chunks: readonly TaskLogChunk[]): Promise<boolean> {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;
    session.chunks.push(...chunks);
    for (const { lines } of chunks)
      for (const { text } of lines) session.bytes += LINE_OVERHEAD_BYTES + text.length;
    session.changed.notify();
    while (session.bytes > MAX_LOG_BUFFER_BYTES && this.#sessions.get(id) === session)
      await session.changed.next(LOG_SESSION_IDLE_TIMEOUT_MS);
    return this.#sessions.get(id) === session;
  }

  #begin(id: string): Session {
    if (this.#sessions.size >= MAX_LOG_SESSIONS)
      throw new KvorumError(
        "unavailable",
        `Too many clients read the output of tasks: the maximum is ${MAX_LOG_SESSIONS}`,
      );
    const session = {
      chunks: [],
      bytes: 0,
      changed: new Condition(this.#clock),
      end: { [Symbol.dispose]: () => undefined },
    };
    this.#sessions.set(id, session);
    return session;
  }

  /** Restarts the session's idle timeout. */
  #resetIdleTimer(id: string, session: Session): void {
    session.end[Symbol.dispose]();
    session.end = this.#clock.after(LOG_SESSION_IDLE_TIMEOUT_MS, () => {
      this.#sessions.delete(id);
      session.changed.notify();
    });
  }
}
