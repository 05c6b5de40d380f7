import { WATCH_WINDOW_CALLS } from "./limits.ts";

const CALLS_PER_BARRIER = WATCH_WINDOW_CALLS / 2;

interface WatchWindowOptions {
  readonly send: (call: Uint8Array) => void;
  /** Sends a call that the peer answers at once, and calls back unless the connection closes. */
  readonly sendBarrier: (onAnswer: () => void) => void;
}

/**
 * Sends blocking queries only as fast as the peer starts them. Thousands arrive together after a
 * change or a failover, and writes and Raft's heartbeats would wait behind them in the socket.
 */
export class WatchWindow {
  readonly #options: WatchWindowOptions;
  /** The encoded calls by ID, oldest first. `MAX_CALLS_IN_FLIGHT` bounds them. */
  readonly #held = new Map<number, Uint8Array>();
  /** The calls that were sent after the last barrier that has been answered. */
  #unconfirmed = 0;

  constructor(options: WatchWindowOptions) {
    this.#options = options;
  }

  submit(id: number, call: Uint8Array): void {
    if (this.#unconfirmed < WATCH_WINDOW_CALLS) this.#send(call);
    else this.#held.set(id, call);
  }

  /** Drops a call. Returns false if it is not held, and so may have been sent. */
  withdraw(id: number): boolean {
    return this.#held.delete(id);
  }

  #send(call: Uint8Array): void {
    this.#options.send(call);
    if (++this.#unconfirmed % CALLS_PER_BARRIER === 0) this.#options.sendBarrier(this.#release);
  }

  readonly #release = (): void => {
    this.#unconfirmed -= CALLS_PER_BARRIER;
    for (const [id, call] of this.#held) {
      if (this.#unconfirmed >= WATCH_WINDOW_CALLS) return;
      this.#held.delete(id);
      this.#send(call);
    }
  };
}
