// The agent's part of exactly-once writes. See the README.
import { type Platform, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  type CallerKey,
  getWriteId,
  type IssuedMark,
  interceptCalls,
  type MethodName,
  type MethodResponse,
  RPC_METHODS,
  type RpcBackend,
  WRITER_LENGTH,
  type WriteId,
  type WriteMark,
  type WriteOptions,
} from "../../model/index.ts";
import { CallCancellation, type CancelCallbackRegistrar } from "../cancel.ts";
import { findPrimaryFor } from "../endpoints/acl/primary.ts";
import { MarkCache } from "./marks.ts";

/** The pause before the third and later attempts. The backend itself waits for a leader. */
const REPEAT_DELAY_MS = 50;
/** Allows for the difference between the clock rates of this agent and the leader. */
const CLOCK_RATE_MARGIN = 1.25;

/** A writer with at most one write in flight, so that the servers need only its last receipt. */
interface Slot {
  readonly writer: string;
  sequence: number;
  isBusy: boolean;
}

interface WriteRequest {
  readonly options: WriteOptions;
}

/** Returns a backend that gives each write an identity, and repeats it until its outcome is known. */
export function repeatWrites(
  backend: RpcBackend,
  platform: Pick<Platform, "clock" | "random">,
): RpcBackend {
  const repeater = new WriteRepeater(backend, platform);
  return interceptCalls(backend, (method, request, onCancel) =>
    RPC_METHODS[method].hasReceipt && getWriteId(request) === undefined
      ? repeater.write(method, request as WriteRequest, onCancel)
      : backend.call(method, request, onCancel),
  );
}

class WriteRepeater {
  readonly #backend: RpcBackend;
  readonly #platform: Pick<Platform, "clock" | "random">;
  readonly #marks: MarkCache;
  /** Bounded by the peak number of concurrent writes, which the listeners limit. */
  readonly #freeSlots: Slot[] = [];

  constructor(backend: RpcBackend, platform: Pick<Platform, "clock" | "random">) {
    this.#backend = backend;
    this.#platform = platform;
    this.#marks = new MarkCache(backend, platform.clock);
  }

  async write<M extends MethodName>(
    method: M,
    request: WriteRequest,
    onCancel: CancelCallbackRegistrar,
    isRedirected = false,
  ): Promise<MethodResponse<M>> {
    const { clock } = this.#platform;
    const { datacenter, callerKey } = request.options;
    const startedAt = clock.now();
    const cancel = onCancel && new CallCancellation();
    if (cancel !== undefined) onCancel?.(cancel.fire);
    let mark: WriteMark & Pick<IssuedMark, "aclPrimary"> =
      callerKey?.mark ??
      this.#marks.find(datacenter, startedAt) ??
      (await this.#marks.fetch(datacenter, cancel?.onCancel));
    if (mark.aclPrimary !== undefined && !isRedirected) {
      const primary = await findPrimaryFor(this.#backend, method, request as never);
      if (primary !== undefined) {
        const options = { ...request.options, datacenter: primary };
        return this.write(method, { ...request, options }, cancel?.onCancel, true);
      }
    }
    const slot = this.#takeSlot();
    let isRepeat = false;
    try {
      for (let attempt = 1; ; attempt++) {
        const id = createWriteId(slot, callerKey, mark, isRepeat);
        try {
          return await this.#backend.call(
            method,
            withWriteId(request, id) as never,
            cancel?.onCancel,
          );
        } catch (error) {
          const isInTime =
            !cancel?.fired && clock.now() - startedAt < RPC_METHODS[method].timeoutMs;
          const next = chooseNextStep(error, isInTime ? id : undefined);
          if (next === "fail") throw isRepeat ? reportUnknownOutcome(error) : error;
          if (attempt > 1) await sleepUnlessAborted(clock, REPEAT_DELAY_MS);
          if (next === "repeat") isRepeat = true;
          else if (!isRepeat) mark = await this.#marks.fetch(datacenter, cancel?.onCancel);
          else {
            const fresh = await this.#marks
              .fetch(datacenter, cancel?.onCancel)
              .catch(ignoreOperationalError);
            if (fresh === undefined || !wasReplacedBefore(mark, fresh, clock.now() - startedAt))
              throw reportUnknownOutcome(error);
            mark = fresh;
          }
        }
      }
    } finally {
      slot.isBusy = false;
      this.#freeSlots.push(slot);
    }
  }

  #takeSlot(): Slot {
    const slot = this.#freeSlots.pop() ?? {
      writer: this.#createWriter(),
      sequence: 0,
      isBusy: false,
    };
    // The receipt of a slot's second write would make the servers refuse a repeat of its first.
    assert(!slot.isBusy, "a slot has at most one write in flight");
    slot.isBusy = true;
    slot.sequence += 1;
    return slot;
  }

  #createWriter(): string {
    return Buffer.from(this.#platform.random.bytes((WRITER_LENGTH * 3) / 4)).toString("base64url");
  }
}

function createWriteId(
  slot: Slot,
  key: CallerKey | undefined,
  { epoch, index }: WriteMark,
  isRepeat: boolean,
): WriteId {
  if (key === undefined)
    return { kind: "slot", writer: slot.writer, sequence: slot.sequence, epoch, index, isRepeat };
  const kind = key.mark === undefined ? "key" : "marked-key";
  return { kind, writer: key.writer, sequence: key.requestHash, epoch, index, isRepeat };
}

function withWriteId(request: WriteRequest, writeId: WriteId): WriteRequest {
  const { datacenter, token, acceptsPages, message, expectedIndex } = request.options;
  // Avoid a spread, which is slow. Few writes have further options to copy.
  const options =
    acceptsPages === undefined && message === undefined && expectedIndex === undefined
      ? { datacenter, token, writeId }
      : { ...V8_SPREAD_WORKAROUND, ...request.options, writeId, callerKey: undefined };
  return { ...request, options };
}

function chooseNextStep(error: unknown, id: WriteId | undefined): "repeat" | "renew-mark" | "fail" {
  if (!(error instanceof KvorumError) || id === undefined) return "fail";
  const { effect, canRetryHelp } = FAILURES[error.code];
  // The backend has already retried the failures that had no effect.
  if (canRetryHelp && effect === "unknown") return "repeat";
  return error.code === "expired-write" && id.kind !== "marked-key" ? "renew-mark" : "fail";
}

/**
 * Reports whether the epoch of a write's mark had ended before its first attempt. No attempt can then
 * have taken effect, so the write may use a new mark.
 */
function wasReplacedBefore(used: WriteMark, fresh: IssuedMark, writeAgeMs: number): boolean {
  return fresh.epoch !== used.epoch && fresh.minEpochAgeMs > CLOCK_RATE_MARGIN * writeAgeMs;
}

function reportUnknownOutcome(error: unknown): unknown {
  if (!(error instanceof KvorumError) || FAILURES[error.code].effect !== "none") return error;
  // Clients repeat a write after "No cluster leader", so the message must not quote that.
  const message = `leadership lost during the write, which may have been applied (last attempt: ${error.code})`;
  return new KvorumError("leadership-lost", message, { cause: error });
}
