import { streamPages } from "../../lib/platform/index.ts";
import { type ByteString, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import type {
  KvEntry,
  KvWriteOp,
  MethodRequest,
  TxnError,
  TxnOp,
  TxnResponse,
} from "../../model/index.ts";
import { acceptsPages } from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { findNodeIdConflict } from "../node-id-conflict.ts";
import { isReadOnlyOp, READ_PAGE_BYTES } from "../state/index.ts";
import { splitBySize } from "./assemble.ts";
import { normalizeTxn } from "./registration.ts";
import { checkTxnReadSize } from "./txn-size.ts";

/** Applies a KV write. Returns false if its condition fails or the key is under lock-delay. */
export async function applyKv(
  context: ServerContext,
  { write }: MethodRequest<"KV.Apply">,
): Promise<boolean> {
  if (write.verb !== "delete-tree" && write.key === "")
    throw new KvorumError("internal", "Must provide key");
  const delayed = getLockDelayedKey(context, write);
  if (delayed !== undefined) {
    context.logger.warn("Lock rejected: the key is under lock-delay", {
      key: byteStringToUtf8(delayed),
    });
    return false;
  }
  const { clock } = context.platform;
  const startedAt = clock.now();
  const attempt = async (): Promise<boolean> =>
    unwrapWriteOutcome(await propose(context, "kv.write", write));
  const wouldFail = (): boolean => context.state.kv.wouldFailCondition(write);
  const entryAt = (key: ByteString): KvEntry | undefined => context.state.kv.get(key).value;
  if (write.verb === "lock")
    await context.lockHandover.waitForTurn(write.session, entryAt(write.key));
  const applied = await (write.verb === "lock"
    ? context.lockAttempts.run(write.key, attempt, wouldFail)
    : attempt());
  context.metrics.kvApply.observe(clock.now() - startedAt);
  if (write.verb !== "unlock") return applied;
  // Wake the waiters before replying. Otherwise the previous holder would always reacquire the lock
  // first.
  await new Promise<void>((resolve) => clock.soon(resolve));
  context.lockHandover.recordRelease(entryAt(write.key), write.session);
  return applied;
}

/**
 * Applies a transaction. Lock-delays are checked here because only the leader tracks them; the
 * store checks the rest.
 */
export async function applyTxn(
  context: ServerContext,
  request: MethodRequest<"Txn.Apply">,
): Promise<TxnResponse> {
  const { ops } = request;
  const normalized = normalizeTxn(ops);
  const errors = [
    ...normalized.errors,
    ...ops.flatMap((op, opIndex) => [
      ...lockDelayError(context, op, opIndex),
      ...nodeIdError(context, op, opIndex),
    ]),
  ].sort((a, b) => a.opIndex - b.opIndex);
  if (errors.length > 0) return { results: [], errors };
  checkTxnReadSize(context.state, ops);
  const { clock } = context.platform;
  const startedAt = clock.now();
  const removes = normalized.ops.some(
    (op) =>
      (op.kind === "service" || op.kind === "check") &&
      (op.verb === "delete" || op.verb === "delete-cas"),
  );
  const response = await (removes
    ? propose(context, "txn.remove", { ops: normalized.ops, at: clock.wall() })
    : propose(context, "txn", { ops: normalized.ops }));
  context.metrics.txnApply.observe(clock.now() - startedAt);
  const isLarge =
    ops.some(isReadOnlyOp) && estimateSizeBySampling(response.results) > READ_PAGE_BYTES;
  if (!isLarge || !acceptsPages(request)) return response;
  return { ...response, results: [], more: streamPages(clock, splitBySize(response.results)) };
}

function nodeIdError(context: ServerContext, op: TxnOp, opIndex: number): readonly TxnError[] {
  const what =
    op.kind === "node" && (op.verb === "set" || op.verb === "cas")
      ? findNodeIdConflict(context, op.node)
      : undefined;
  return what === undefined ? [] : [{ opIndex, what }];
}

function lockDelayError(context: ServerContext, op: TxnOp, opIndex: number): readonly TxnError[] {
  if (op.kind !== "kv" || op.op.verb !== "lock") return [];
  const delayed = getLockDelayedKey(context, op.op);
  return delayed === undefined
    ? []
    : [{ opIndex, what: `failed to lock key "${byteStringToUtf8(delayed)}" due to lock delay` }];
}

function getLockDelayedKey(context: ServerContext, write: KvWriteOp): ByteString | undefined {
  return write.verb === "lock" && context.lockDelays.isDelayed(write.key) ? write.key : undefined;
}
