import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { TxnOp, TxnResponse, TxnResult } from "../../model/index.ts";
import { type IndexedResult, PageScan, type StateStore } from "../state/index.ts";
import { normalizeTxn } from "./registration.ts";

/** Runs a read-only transaction, or one page of it. A position is `opIndex:key`. */
export function readTxn(
  state: StateStore,
  ops: readonly TxnOp[],
  scan: PageScan | undefined,
): IndexedResult<TxnResponse> {
  const { index } = state.readTxn([]);
  if (scan === undefined || scan.from === "") {
    const invalid = normalizeTxn(ops).errors;
    if (invalid.length > 0) return { index, value: { results: [], errors: invalid } };
    if (scan === undefined) return state.readTxn(ops);
    // Any failed operation fails the transaction, so find the failures before the first result.
    const checked = state.readTxn(ops.map(replaceTreeRead));
    if (checked.value.errors.length > 0) return checked;
    if (!ops.some(isTreeRead) && estimateSize(checked.value) <= scan.remainingBytes) return checked;
  }
  return { index, value: { results: scan.finish(readResults(state, ops, scan)), errors: [] } };
}

function isTreeRead(op: TxnOp): boolean {
  return op.kind === "kv" && op.op.verb === "get-tree";
}

/** Replaces `get-tree` with a read of one key, which cannot fail either. */
function replaceTreeRead(op: TxnOp): TxnOp {
  return op.kind === "kv" && op.op.verb === "get-tree"
    ? { ...op, op: { verb: "get-or-empty", key: op.op.prefix } }
    : op;
}

function readResults(state: StateStore, ops: readonly TxnOp[], scan: PageScan): TxnResult[] {
  const results: TxnResult[] = [];
  const colon = scan.from.indexOf(":");
  const firstOp = colon === -1 ? 0 : Number(scan.from.slice(0, colon));
  for (const [at, op] of ops.entries()) {
    if (at < firstOp) continue;
    if (!scan.admit(`${at}:`, 0)) break;
    if (op.kind !== "kv" || op.op.verb !== "get-tree") {
      const found = state.readTxn([op]).value.results;
      results.push(...found);
      scan.remainingBytes -= estimateSize(found);
      continue;
    }
    const from = at === firstOp ? scan.from.slice(colon + 1) : "";
    const tree = PageScan.page(from, scan.remainingBytes);
    for (const entry of state.kv.list(op.op.prefix, undefined, undefined, tree).value)
      results.push({ kind: "kv", entry, withValue: true });
    scan.remainingBytes = tree.remainingBytes;
    if (tree.next === undefined) continue;
    scan.next = `${at}:${tree.next}`;
    break;
  }
  return results;
}
