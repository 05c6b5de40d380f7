import { KvorumError } from "../../lib/util/errors.ts";
import type { TxnOp } from "../../model/index.ts";
import { MAX_TXN_READ_BYTES } from "../limits.ts";
import { PageScan, type StateStore } from "../state/index.ts";

/** Approximate size of one result in the response, excluding its key and value. */
const RESULT_OVERHEAD_BYTES = 128;

/**
 * Throws an error with code `too-large` if a transaction would read more data than fits in its
 * response. The check runs before the transaction is proposed, so a rejected transaction writes
 * nothing.
 */
export function checkTxnReadSize(state: Pick<StateStore, "kv">, ops: readonly TxnOp[]): void {
  let bytes = 0;
  for (const op of ops) {
    bytes += measureRead(state, op, MAX_TXN_READ_BYTES - bytes);
    if (bytes <= MAX_TXN_READ_BYTES) continue;
    const advice = "Read the keys in a transaction without writes, or with ?recurse";
    throw new KvorumError(
      "too-large",
      `Transaction reads more than ${MAX_TXN_READ_BYTES / 2 ** 20} MiB and was not applied. ${advice}`,
    );
  }
}

/** Returns the size of an operation's results. It stops counting once that exceeds `maxBytes`. */
function measureRead({ kv }: Pick<StateStore, "kv">, op: TxnOp, maxBytes: number): number {
  if (op.kind !== "kv") return 0;
  if (op.op.verb === "get-tree") {
    const scan = PageScan.page("", maxBytes + 1);
    kv.list(op.op.prefix, undefined, undefined, scan);
    return maxBytes + 1 - scan.remainingBytes;
  }
  if (op.op.verb !== "get" && op.op.verb !== "get-or-empty") return 0;
  const entry = kv.get(op.op.key).value;
  return entry === undefined ? 0 : RESULT_OVERHEAD_BYTES + entry.key.length + entry.value.length;
}
