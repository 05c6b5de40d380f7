import { KvorumError } from "../../lib/util/errors.ts";
import type { KvEntry, TxnOp } from "../../model/index.ts";
import { MAX_TXN_READ_BYTES } from "../limits.ts";
import type { StateStore } from "../state/index.ts";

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
    for (const { key, value } of entriesReadBy(state, op))
      bytes += RESULT_OVERHEAD_BYTES + key.length + value.length;
    if (bytes <= MAX_TXN_READ_BYTES) continue;
    const advice = "Split it, or read the keys in pages with ?recurse&limit";
    throw new KvorumError(
      "too-large",
      `Transaction reads more than ${MAX_TXN_READ_BYTES / 2 ** 20} MiB and was not applied. ${advice}`,
    );
  }
}

function entriesReadBy({ kv }: Pick<StateStore, "kv">, op: TxnOp): readonly KvEntry[] {
  if (op.kind !== "kv") return [];
  if (op.op.verb === "get-tree") return kv.list(op.op.prefix).value;
  if (op.op.verb !== "get" && op.op.verb !== "get-or-empty") return [];
  const entry = kv.get(op.op.key).value;
  return entry === undefined ? [] : [entry];
}
