import type { Clock } from "../../lib/platform/index.ts";
import type { DeadlineScheduler } from "./deadlines.ts";
import { HANDSHAKE_SLOT_MS, MAX_CONCURRENT_HANDSHAKES, MAX_HANDSHAKE_PAUSE_MS } from "./limits.ts";

interface Handshake {
  readonly start: () => void;
  /** Set while the handshake counts as running. */
  releaseSlot?: (() => void) | undefined;
}

/**
 * Paces the TLS handshakes of a returning fleet, each of which takes a few milliseconds of CPU
 * time. At most one starts in each event-loop tick, so that Raft and requests run between them.
 *
 * The newest starts first. If more agents wait than the server can serve before their timeout, the
 * oldest would give up during its handshake, and so would every one after it.
 */
export class HandshakePacer {
  readonly #clock: Pick<Clock, "now" | "soon">;
  readonly #deadlines: DeadlineScheduler;
  /** Oldest first. `MAX_RPC_CONNECTIONS` bounds it. */
  readonly #waiting: Handshake[] = [];
  #running = 0;
  #isScheduled = false;
  #hasAccepted = false;
  /** The first tick since the last start in which the handshakes paused for new connections. */
  #pausedAt: number | undefined;

  constructor(clock: Pick<Clock, "now" | "soon">, deadlines: DeadlineScheduler) {
    this.#clock = clock;
    this.#deadlines = deadlines;
  }

  /**
   * Keeps the next tick short, because more connections may wait in the kernel. Node.js accepts
   * only one in each tick, and another server's connection gets its priority only once it is
   * accepted.
   */
  recordAccept(): void {
    this.#hasAccepted = true;
  }

  /**
   * Calls `start` in a later tick. Dispose of the result when the handshake ends or is abandoned.
   */
  enqueue(start: () => void): Disposable {
    const handshake: Handshake = { start };
    this.#waiting.push(handshake);
    this.#schedule();
    return {
      [Symbol.dispose]: () => {
        const at = this.#waiting.indexOf(handshake);
        if (at >= 0) this.#waiting.splice(at, 1);
        handshake.releaseSlot?.();
      },
    };
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return;
    if (this.#running >= MAX_CONCURRENT_HANDSHAKES) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      const now = this.#clock.now();
      this.#pausedAt ??= now;
      const isOverdue = now - this.#pausedAt >= MAX_HANDSHAKE_PAUSE_MS;
      if (!this.#hasAccepted || isOverdue) this.#startNewest();
      this.#hasAccepted = false;
      this.#isScheduled = false;
      this.#schedule();
    });
  }

  #startNewest(): void {
    this.#pausedAt = undefined;
    const handshake = this.#waiting.pop();
    if (handshake === undefined) return;
    const releaseSlot = (): void => {
      handshake.releaseSlot = undefined;
      this.#deadlines.cancel(deadline);
      this.#running -= 1;
      this.#schedule();
    };
    const deadline = this.#deadlines.add(HANDSHAKE_SLOT_MS, releaseSlot);
    handshake.releaseSlot = releaseSlot;
    this.#running += 1;
    handshake.start();
  }
}
