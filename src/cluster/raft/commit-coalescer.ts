import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftMessage } from "./core/index.ts";
import { COMMIT_NOTICE_DELAY_MS } from "./limits.ts";

type Commit = RaftMessage & { readonly kind: "commit" };

/**
 * Coalesces commit index notifications. During a burst of writes, each notification is delayed
 * briefly and is dropped if the next append delivers the commit index first. After an isolated
 * write, the notification is sent immediately, because a follower may have a client waiting for
 * that write.
 */
export class CommitNoticeCoalescer {
  readonly #clock: Clock;
  readonly #send: (to: NodeId, message: RaftMessage) => void;
  readonly #waiting = new Map<NodeId, { readonly message: Commit; readonly since: MonotonicMs }>();
  #timer: Disposable | undefined;
  /** The most recent append message. The leader sends the same object to all up-to-date peers. */
  #append: RaftMessage | undefined;
  #appendedAt: MonotonicMs;
  #inBurst = false;

  constructor(clock: Clock, send: (to: NodeId, message: RaftMessage) => void) {
    this.#clock = clock;
    this.#send = send;
    this.#appendedAt = clock.now();
  }

  /** Returns whether to send the message now. If false, it has been queued. */
  shouldSendNow(to: NodeId, message: RaftMessage): boolean {
    if (message.kind === "commit" && this.#inBurst) {
      this.#waiting.set(to, { message, since: this.#clock.now() });
      this.#timer ??= this.#clock.after(COMMIT_NOTICE_DELAY_MS, this.#flushExpired);
      return false;
    }
    if (message.kind === "append" && message !== this.#append) this.#recordAppend(message);
    if ("commit" in message && message.commit >= (this.#waiting.get(to)?.message.commit ?? 0))
      this.#waiting.delete(to);
    return true;
  }

  /** Sends the queued notifications now, unless an append has announced the commit of `index`. */
  announce(index: number): void {
    if (this.#waiting.size === 0) return;
    if (this.#append?.kind === "append" && this.#append.commit >= index) return;
    for (const [to, { message }] of this.#waiting) this.#send(to, message);
    this.#waiting.clear();
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
  }

  #recordAppend(message: RaftMessage): void {
    const now = this.#clock.now();
    this.#inBurst = now - this.#appendedAt < COMMIT_NOTICE_DELAY_MS;
    this.#append = message;
    this.#appendedAt = now;
  }

  readonly #flushExpired = (): void => {
    this.#timer = undefined;
    const now = this.#clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const [to, { message, since }] of this.#waiting) {
      const leftMs = since + COMMIT_NOTICE_DELAY_MS - now;
      if (leftMs > 0) next = Math.min(next, leftMs);
      else {
        this.#waiting.delete(to);
        this.#send(to, message);
      }
    }
    if (next < Number.POSITIVE_INFINITY) this.#timer = this.#clock.after(next, this.#flushExpired);
  };
}
