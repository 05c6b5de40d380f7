// Ties a command to the client's write that it completes.
import { decodeMsgpack, encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { ReceiptNote, WriteId, WriteOrigin } from "../../model/index.ts";
import { leavesReceipt, SkippedWrite, type WriteStamp } from "../state/index.ts";

/** Ends a handler whose command the state machine has skipped. `runOnce` catches it. */
export class WriteSkippedError extends KvorumError {
  override readonly name = "WriteSkippedError";
  readonly skipped: SkippedWrite;

  constructor(skipped: SkippedWrite) {
    super("internal", "The write was already applied, or is too old");
    this.skipped = skipped;
  }
}

/** The attempts that have stored a receipt, or need none. Tracked only if `mayHaveRivals` is true. */
const SETTLED_ATTEMPTS = new WeakSet<WriteId>();

/** Reports whether an earlier attempt of the same write may exist. */
export function mayHaveRivals({ kind, isRepeat }: WriteId): boolean {
  return isRepeat || kind !== "slot";
}

export function isSettled(attempt: WriteId): boolean {
  return SETTLED_ATTEMPTS.has(attempt);
}

/** Declares that no attempt of a write can ever change anything, so that it needs no receipt. */
export function waiveReceipt({ writeId }: WriteOrigin): void {
  if (writeId !== undefined && mayHaveRivals(writeId)) SETTLED_ATTEMPTS.add(writeId);
}

export function createClaim({ writeId: id, note }: WriteOrigin): WriteStamp["claim"] {
  return id && { id, note: note === undefined ? "" : encodeMsgpack(note).toString("latin1") };
}

export function decodeNote(note: string): ReceiptNote | undefined {
  return note === "" ? undefined : (decodeMsgpack(Buffer.from(note, "latin1")) as ReceiptNote);
}

/** Records whether a command stored a receipt. Throws `WriteSkippedError` if it was skipped. */
export function checkClaimResult(attempt: WriteId, result: unknown): void {
  if (result instanceof SkippedWrite) throw new WriteSkippedError(result);
  if (mayHaveRivals(attempt) && leavesReceipt(result)) SETTLED_ATTEMPTS.add(attempt);
}
