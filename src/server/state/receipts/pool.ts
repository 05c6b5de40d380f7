// All servers must forget the same receipts, so a change to a size here needs a replay rule.
import { IDEMPOTENCY_WINDOW_MS, type WriterKind } from "../../../model/index.ts";

const MIB = 1024 * 1024;
/** The memory of a receipt with a small result. */
export const RECEIPT_BYTES = 200;
/** The size of one generation of each pool. A pool has two. */
const GENERATION_BYTES: Readonly<Record<WriterKind, number>> = {
  slot: 8 * MIB,
  key: 24 * MIB,
  "marked-key": 8 * MIB,
};
/** Larger results have a budget of their own, so that they cannot displace other receipts. */
const LARGE_RESULT_BYTES = 64 * 1024;
const LARGE_RESULTS_PER_GENERATION_BYTES = 2 * MIB;
/** The age at which a generation is closed. The margin covers the leaders' clocks. */
const GENERATION_MS = IDEMPOTENCY_WINDOW_MS + 30_000;

/** The last write of one writer. */
export interface Receipt {
  readonly writer: string;
  readonly sequence: number;
  readonly bytes: number;
  /** The command's result, or `undefined` if it was too large to keep, or was purged. */
  readonly result: unknown;
  readonly note: string;
}

export function dropResult({ writer, sequence }: Receipt): Receipt {
  return { writer, sequence, bytes: RECEIPT_BYTES, result: undefined, note: "" };
}

/** The receipts of one period, which are forgotten together. */
export class Generation {
  readonly receipts = new Map<string, Receipt>();
  startMs = 0;
  /** The index of the last write that was recorded in this generation or an earlier one. */
  lastIndex = 0;
  bytes = 0;
  #largeBytes = 0;

  /** Replaces the writer's receipt, and returns the previous one. */
  put(receipt: Receipt): Receipt | undefined {
    const replaced = this.receipts.get(receipt.writer);
    if (replaced !== undefined) this.#count(replaced, -1);
    const fits =
      receipt.bytes <= LARGE_RESULT_BYTES ||
      this.#largeBytes + receipt.bytes <= LARGE_RESULTS_PER_GENERATION_BYTES;
    const kept = fits ? receipt : dropResult(receipt);
    this.#count(kept, 1);
    this.receipts.set(kept.writer, kept);
    return replaced;
  }

  #count({ bytes }: Receipt, sign: 1 | -1): void {
    if (bytes > LARGE_RESULT_BYTES) this.#largeBytes += sign * bytes;
    else this.bytes += sign * bytes;
  }
}

/** The receipts of one kind of writer. */
export class ReceiptPool {
  readonly kind: WriterKind;
  current = new Generation();
  previous = new Generation();
  /** Every write after this index still has its receipt, or a later one of its writer. */
  forgottenIndex = 0;

  constructor(kind: WriterKind) {
    this.kind = kind;
  }

  get freeBytes(): number {
    return GENERATION_BYTES[this.kind] - this.current.bytes;
  }

  get isFull(): boolean {
    return this.freeBytes <= 0;
  }

  find(writer: string): Receipt | undefined {
    return this.current.receipts.get(writer) ?? this.previous.receipts.get(writer);
  }

  /** Forgets the older generation if the current one is old or full. */
  expire(clockMs: number): void {
    const isOld = clockMs - this.current.startMs >= GENERATION_MS;
    // Unmarked keys are never evicted early, because a retry would be applied as a new write.
    if (!isOld && (this.kind === "key" || !this.isFull)) return;
    this.forgottenIndex = this.previous.lastIndex;
    this.previous = this.current;
    this.current = new Generation();
    this.current.startMs = clockMs;
    this.current.lastIndex = this.previous.lastIndex;
  }
}
