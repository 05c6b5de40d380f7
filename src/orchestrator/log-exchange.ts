import type { Clock } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { LogPiece } from "../model/index.ts";
import { LOG_SESSION_MS, maxLogBytes, maxLogSessions } from "./limits.ts";

/** Approximate memory of a line besides its text, so that empty lines count too. */
const LINE_OVERHEAD_BYTES = 160;

interface Session {
  pieces: LogPiece[];
  bytes: number;
  /** Resolves waits for pieces, and for room. */
  readonly waiting: Set<() => void>;
  end: Disposable;
}

/** Where nodes hand in what their tasks have written, and whoever asked for it picks it up. Nothing of it is kept. */
export class LogExchange {
  readonly #clock: Clock;
  readonly #sessions = new Map<string, Session>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Ends all sessions: this server leads no more. One that is left open would hold up the end of the process. */
  close(): void {
    for (const [id, session] of this.#sessions) {
      this.#sessions.delete(id);
      session.end[Symbol.dispose]();
      wake(session);
    }
  }

  /** Begins a session with the first call. Waits so long for pieces. Rejects with `unavailable` for a session that this leader has not begun, or has ended. */
  async take({ session: id, begin, waitMs }: { readonly session: string; readonly begin: boolean; readonly waitMs: number }): Promise<readonly LogPiece[]> {
    const session = begin ? this.#begin(id) : this.#sessions.get(id);
    if (session === undefined) throw new KvorumError("unavailable", "The leader has changed: ask for the output again");
    this.#live(id, session);
    if (session.pieces.length === 0 && waitMs > 0) await this.#changed(session, Math.min(waitMs, LOG_SESSION_MS / 2));
    const { pieces } = session;
    session.pieces = [];
    session.bytes = 0;
    wake(session);
    return pieces;
  }

  /** Resolves when there is room for more; with `false` when nobody wants it any more. */
  async tell(id: string, pieces: readonly LogPiece[]): Promise<boolean> {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;
    session.pieces.push(...pieces);
    for (const { lines } of pieces) for (const { text } of lines) session.bytes += LINE_OVERHEAD_BYTES + text.length;
    wake(session);
    while (session.bytes > maxLogBytes && this.#sessions.get(id) === session) await this.#changed(session, LOG_SESSION_MS);
    return this.#sessions.get(id) === session;
  }

  #begin(id: string): Session {
    if (this.#sessions.size >= maxLogSessions)
      throw new KvorumError("unavailable", `Too many clients read the output of tasks: the maximum is ${maxLogSessions}`);
    const session = { pieces: [], bytes: 0, waiting: new Set<() => void>(), end: { [Symbol.dispose]: () => undefined } };
    this.#sessions.set(id, session);
    return session;
  }

  /** Whoever does not ask for so long has gone. */
  #live(id: string, session: Session): void {
    session.end[Symbol.dispose]();
    session.end = this.#clock.after(LOG_SESSION_MS, () => {
      this.#sessions.delete(id);
      wake(session);
    });
  }

  #changed(session: Session, ms: number): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        timer[Symbol.dispose]();
        session.waiting.delete(done);
        resolve();
      };
      const timer = this.#clock.after(ms, done);
      session.waiting.add(done);
    });
  }
}

function wake({ waiting }: Session): void {
  for (const done of [...waiting]) done();
}
