import { type Clock, getListBudget } from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import { MAX_HELD_REPLY_BYTES, MIN_DEFERRED_REPLY_BYTES, REPLY_WINDOW_BYTES } from "./limits.ts";
import { isStateRead } from "./replies.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/** The waiting replies that share one result. */
interface ReplyGroup {
  readonly estimatedBytes: number;
  /** The responses by call ID, oldest first. */
  readonly responses: Map<number, unknown>;
}

/**
 * Encodes the large read responses of one connection only as fast as the peer receives them, and
 * within the list budget. One write can wake thousands of blocking queries. They share their result
 * while they wait here, whereas each encoded reply is a copy of it.
 */
export class ReplyPacer {
  readonly #outbox: RpcSendQueue;
  readonly #clock: Clock;
  readonly #respond: (id: number, response: unknown) => void;
  readonly #groups = new Map<unknown, ReplyGroup>();
  #heldBytes = 0;

  /** `respond` encodes and queues a reply. It must ignore calls that have been canceled. */
  constructor(
    outbox: RpcSendQueue,
    clock: Clock,
    respond: (id: number, response: unknown) => void,
  ) {
    this.#outbox = outbox;
    this.#clock = clock;
    this.#respond = respond;
  }

  /** Queues a large response under back pressure. Returns false if the caller must send it now. */
  tryHold(id: number, response: unknown, isList: boolean): boolean {
    if (!isStateRead(response)) return false;
    const group = this.#groups.get(response.value);
    if (group !== undefined) {
      group.responses.set(id, response);
      return true;
    }
    // Estimating a list is not free, so skip that while nothing has to wait.
    if (isList && this.#canSend()) return false;
    const estimatedBytes = estimateSizeBySampling(response.value);
    if (estimatedBytes < MIN_DEFERRED_REPLY_BYTES || this.#canSend()) return false;
    if (this.#heldBytes + estimatedBytes > MAX_HELD_REPLY_BYTES) return false;
    this.#heldBytes += estimatedBytes;
    this.#groups.set(response.value, { estimatedBytes, responses: new Map([[id, response]]) });
    if (this.#groups.size === 1) this.#scheduleTurn();
    return true;
  }

  #canSend(): boolean {
    return this.#outbox.bulkBytes < REPLY_WINDOW_BYTES && getListBudget(this.#clock).hasTime();
  }

  #scheduleTurn(): void {
    this.#outbox.whenNotBacklogged(() => getListBudget(this.#clock).defer(() => this.#runTurn()));
  }

  /** Sends at least one reply. Groups take turns, so that a popular key does not delay others. */
  #runTurn(): void {
    markActivity("job", "large replies");
    for (const [result, group] of this.#groups) {
      for (const [id, response] of group.responses) {
        group.responses.delete(id);
        this.#respond(id, response);
        if (!this.#canSend()) break;
      }
      this.#groups.delete(result);
      if (group.responses.size > 0) this.#groups.set(result, group);
      else this.#heldBytes -= group.estimatedBytes;
      if (!this.#canSend()) break;
    }
    if (this.#groups.size > 0) this.#scheduleTurn();
  }
}
