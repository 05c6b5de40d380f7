import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftMessage } from "./core/index.ts";
import { COMMIT_NEWS_MS } from "./limits.ts";

type Commit = RaftMessage & { readonly kind: "commit" };

/**
 * Messages that say only what is committed. Under a row of writes the next append comes soon and says it too: so they wait for it, and are not sent at all if it
 * comes in time. After a single write they go at once, since somebody may wait for it at another server.
 */
export class CommitNews {
  readonly #clock: Clock;
  readonly #send: (to: NodeId, message: RaftMessage) => void;
  readonly #waiting = new Map<NodeId, { readonly message: Commit; readonly since: MonotonicMs }>();
  #timer: Disposable | undefined;
  /** The last append: one message for all servers that keep up. */
  #append: RaftMessage | undefined;
  #appendedAt: MonotonicMs;
  #isRow = false;

  constructor(clock: Clock, send: (to: NodeId, message: RaftMessage) => void) {
    this.#clock = clock;
    this.#send = send;
    this.#appendedAt = clock.now();
  }

  /** Whether the message is to be sent now. */
  passes(to: NodeId, message: RaftMessage): boolean {
    if (message.kind === "commit" && this.#isRow) {
      this.#waiting.set(to, { message, since: this.#clock.now() });
      this.#timer ??= this.#clock.after(COMMIT_NEWS_MS, this.#late);
      return false;
    }
    if (message.kind === "append" && message !== this.#append) this.#appended(message);
    if ("commit" in message && message.commit >= (this.#waiting.get(to)?.message.commit ?? 0)) this.#waiting.delete(to);
    return true;
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
  }

  #appended(message: RaftMessage): void {
    const now = this.#clock.now();
    this.#isRow = now - this.#appendedAt < COMMIT_NEWS_MS;
    this.#append = message;
    this.#appendedAt = now;
  }

  readonly #late = (): void => {
    this.#timer = undefined;
    const now = this.#clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const [to, { message, since }] of this.#waiting) {
      const leftMs = since + COMMIT_NEWS_MS - now;
      if (leftMs > 0) next = Math.min(next, leftMs);
      else {
        this.#waiting.delete(to);
        this.#send(to, message);
      }
    }
    if (next < Number.POSITIVE_INFINITY) this.#timer = this.#clock.after(next, this.#late);
  };
}
