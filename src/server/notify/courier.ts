import { type Clock, type Logger, TimeSlicer } from "../../lib/platform/index.ts";
import { getBackoffMs } from "../../lib/util/async/backoff.ts";
import type { DeliveryResult, ReceiverRow } from "../../model/index.ts";
import {
  FAILURES_BEFORE_PROBLEM,
  MAX_MESSAGE_GAP_MS,
  MAX_RETRY_AFTER_MS,
  MAX_RETRY_MS,
  MIN_RETRY_MS,
} from "./limits.ts";
import { type Notice, type NoticeChange, NoticePlanner, type Scan } from "./planner.ts";

/** The result of an attempt, with the facts that determine the next one. */
export interface Delivery extends DeliveryResult {
  /** Whether the receiver objects to this message, and may accept another. */
  readonly isRefused?: boolean;
  /** Whether the message was delivered to only some of its recipients. */
  readonly isPartial?: boolean;
  readonly retryAfterMs?: number;
}

/** The storage and the transport of a courier. Each promise may reject with a `KvorumError`. */
export interface CourierDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  listNotices(receiver: string): readonly Notice[];
  writeNotices(receiver: string, changes: readonly NoticeChange[]): Promise<void>;
  /** Makes one attempt to deliver the notices. For a heartbeat, the list is empty. */
  send(receiver: ReceiverRow, notices: readonly Notice[]): Promise<Delivery>;
  /** Records the error of a receiver that keeps failing, or that it works again. */
  recordFailure(receiver: ReceiverRow, error: string | undefined): Promise<void>;
}

/**
 * Delivers the messages of one receiver. A notice is stored before it is sent, and advanced after
 * the receiver has accepted it. A successor therefore repeats at most the message in flight.
 */
export class Courier {
  readonly #deps: CourierDeps;
  readonly #planner = new NoticePlanner();
  #isBusy = false;
  #runningComputations = 0;
  #failures = 0;
  /** The number of refused messages since the last accepted one. */
  #refusals = 0;
  #nextAttemptAt = 0;
  /** The notices of an accepted message whose delivery has not been stored yet. */
  #delivered: readonly Notice[] = [];
  #settings = "";
  #hadStoredFailure = false;

  constructor(deps: CourierDeps) {
    this.#deps = deps;
  }

  /** Records a scan, and stores and sends what is due unless an earlier call still does so. */
  async advance(receiver: ReceiverRow, scan: Scan): Promise<void> {
    // With very many problems, the planner can still be working on the previous scan.
    if (this.#runningComputations > 0) return;
    await this.#compute(this.#planner.observe(scan, receiver.spec));
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      const { id, spec } = receiver;
      await this.#storeDelivery(id);
      const changes = await this.#compute(
        this.#planner.plan(scan, spec, this.#deps.listNotices(id)),
      );
      if (changes.length > 0) await this.#deps.writeNotices(id, changes);
      await this.#compute(this.#planner.confirm(scan, changes));
      for (const { phase, problem } of changes)
        if (phase === "deleted")
          this.#deps.logger.warn("Gave up a notification", { receiver: id, id: problem.id });
      await this.#sendIfDue(receiver, scan);
    } finally {
      this.#isBusy = false;
    }
  }

  async #compute<T>(steps: Generator<void, T>): Promise<T> {
    this.#runningComputations += 1;
    try {
      return await new TimeSlicer(this.#deps.clock).drive(steps);
    } finally {
      this.#runningComputations -= 1;
    }
  }

  async #sendIfDue(receiver: ReceiverRow, scan: Scan): Promise<void> {
    const { clock, logger } = this.#deps;
    const { id, spec } = receiver;
    const settings = JSON.stringify(spec);
    const hasStoredFailure = receiver.failure !== undefined;
    const hasPassedTest = this.#failures > 0 && this.#hadStoredFailure && !hasStoredFailure;
    this.#hadStoredFailure = hasStoredFailure;
    if (settings !== this.#settings || hasPassedTest) {
      // An operator who has corrected or tested the receiver should not wait for the backoff.
      this.#settings = settings;
      this.#failures = 0;
      this.#refusals = 0;
      this.#nextAttemptAt = 0;
    }
    const isHeartbeat = spec.type === "heartbeat";
    const pending = this.#deps
      .listNotices(id)
      .filter((notice) => this.#planner.isSendable(notice, scan));
    if (clock.now() < this.#nextAttemptAt || (pending.length === 0 && !isHeartbeat)) return;

    // Each refusal halves the message and selects other notices, so a bad one blocks no others.
    const parts = Math.min(2 ** this.#refusals, pending.length);
    const notices = pending.filter((_, index) => index % parts === this.#refusals % parts);
    const delivery = await this.#deps.send(receiver, notices);
    const { Delivered, Response, isRefused, isPartial, retryAfterMs = 0 } = delivery;
    if (Delivered) {
      this.#failures = 0;
      this.#refusals = 0;
      this.#nextAttemptAt =
        clock.now() + (isHeartbeat ? spec.delayMs : Math.min(spec.delayMs, MAX_MESSAGE_GAP_MS));
      this.#delivered = notices;
      if (!isHeartbeat)
        logger.info("Notification sent", { receiver: id, problems: notices.length });
      if (isPartial) logger.warn("Failed to notify a recipient", { receiver: id, error: Response });
      await this.#storeDelivery(id);
      await this.#deps.recordFailure(receiver, isPartial ? Response : undefined);
      return;
    }
    if (isRefused) this.#refusals += 1;
    const maxBackoffMs = isRefused ? MAX_MESSAGE_GAP_MS : MAX_RETRY_MS;
    const backoffMs = getBackoffMs(this.#failures++, MIN_RETRY_MS, maxBackoffMs);
    const retryMs = Math.max(
      isHeartbeat ? Math.min(backoffMs, spec.delayMs) : backoffMs,
      Math.min(retryAfterMs, MAX_RETRY_AFTER_MS),
    );
    this.#nextAttemptAt = clock.now() + retryMs;
    logger.warn("Failed to send a notification", {
      receiver: id,
      error: Response,
      retry: `${retryMs / 1_000}s`,
    });
    if (this.#failures >= FAILURES_BEFORE_PROBLEM || retryMs > MAX_MESSAGE_GAP_MS)
      await this.#deps.recordFailure(receiver, Response);
  }

  /** Advances the delivered notices. Until this succeeds, the courier sends nothing more. */
  async #storeDelivery(receiver: string): Promise<void> {
    if (this.#delivered.length === 0) return;
    const changes = this.#delivered.map(
      ({ phase, problem }): NoticeChange => ({
        phase: phase === "ending" ? "deleted" : "open",
        problem: { ...problem, details: [] },
      }),
    );
    await this.#deps.writeNotices(receiver, changes);
    this.#delivered = [];
  }
}
