import {
  type Clock,
  deferListStep,
  FairQueue,
  getListBudget,
  type QueuedRequest,
} from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import { getCaller, isPagedMethod } from "../../model/index.ts";
import { MIN_DEFERRED_REPLY_BYTES, REPLY_WINDOW_BYTES } from "./limits.ts";
import { isStateRead } from "./replies.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/**
 * Encodes the large read responses of one connection only as fast as the peer receives them, and
 * within the list budget. One write can wake thousands of blocking queries. They share their result
 * while they wait here, whereas each encoded reply is a copy of it.
 */
export class ReplyPacer {
  readonly #outbox: RpcSendQueue;
  readonly #clock: Clock;
  readonly #respond: (id: number, response: unknown) => void;
  readonly #queue: FairQueue;
  /** The waiting responses that share each result, by call ID and oldest first. */
  readonly #groups = new Map<unknown, Map<number, unknown>>();

  /** `respond` encodes and queues a reply. It must ignore calls that have been canceled. */
  constructor(
    outbox: RpcSendQueue,
    clock: Clock,
    respond: (id: number, response: unknown) => void,
  ) {
    this.#outbox = outbox;
    this.#clock = clock;
    this.#queue = new FairQueue("replies", clock);
    this.#respond = respond;
  }

  /** Queues a large response under back pressure. Returns false if the caller must send it now. */
  tryHold(id: number, method: string, request: object, response: unknown): boolean {
    if (!isStateRead(response)) return false;
    const group = this.#groups.size === 0 ? undefined : this.#groups.get(response.value);
    if (group !== undefined) {
      group.set(id, response);
      return true;
    }
    // Estimating a list is not free, so skip that while nothing has to wait.
    if (isPagedMethod(method) && this.#canSend()) return false;
    const bytes = estimateSizeBySampling(response.value);
    if (bytes < MIN_DEFERRED_REPLY_BYTES || this.#canSend()) return false;
    const queued = { caller: getCaller(request), kind: method, bytes };
    void this.#sendGroup(response.value, new Map([[id, response]]), queued);
    return true;
  }

  #canSend(): boolean {
    return this.#outbox.bulkBytes < REPLY_WINDOW_BYTES && getListBudget(this.#clock).hasTime();
  }

  /** Sends at least one reply in each turn, so that a popular key does not delay other results. */
  async #sendGroup(
    result: unknown,
    group: Map<number, unknown>,
    request: QueuedRequest,
  ): Promise<void> {
    this.#groups.set(result, group);
    while (group.size > 0) {
      using permit = await this.#queue.acquire(request);
      // If the queue is full, encoding moves the replies under the limit of the send queue.
      const mustWait = (): boolean => !permit.isOutOfTurn && !this.#canSend();
      if (mustWait()) {
        if (this.#outbox.isBacklogged) await this.#outbox.waitForProgress();
        await deferListStep(this.#clock, () => markActivity("job", "large replies"));
      }
      for (const [id, response] of group) {
        group.delete(id);
        this.#respond(id, response);
        if (mustWait()) break;
      }
    }
    this.#groups.delete(result);
  }
}
