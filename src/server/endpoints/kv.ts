import { runPageStep, streamPages } from "../../lib/platform/index.ts";
import { type ByteString, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import {
  acceptsPages,
  getCaller,
  type KvWriteOp,
  type MethodRequest,
  type TxnError,
  type TxnOp,
  type TxnResponse,
  type TxnResult,
  type WriteLabel,
  type WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { LARGE_TXN_READ_BYTES, MAX_TXN_READ_BYTES } from "../limits.ts";
import { isLockDelayed } from "../locks/recovery-delay.ts";
import { findNodeIdConflict } from "../node-id-conflict.ts";
import type { ReadStreamLimiter } from "../reads/read-streams.ts";
import {
  type CommandResults,
  isReadOnlyOp,
  PageScan,
  READ_PAGE_BYTES,
  type StateStore,
} from "../state/index.ts";
import { endsUpgradeHold, HOLD_DELETION_MESSAGE } from "../upgrade/hold.ts";
import { splitBySize } from "./assemble.ts";
import { normalizeTxn } from "./registration.ts";
import { labelKvOp, labelTxnOp } from "./write-labels.ts";

/** Approximate size of one result in the response, excluding its key and value. */
const RESULT_OVERHEAD_BYTES = 128;

/** Applies a KV write. Returns false if its condition fails or the key is under lock-delay. */
export async function applyKv(
  context: ServerContext,
  origin: WriteOrigin,
  { write, options, wantsIndex }: MethodRequest<"KV.Apply">,
): Promise<boolean | number> {
  if (write.verb !== "delete-tree" && write.key === "")
    throw new KvorumError("internal", "Must provide key");
  if (write.verb === "delete-tree" && endsUpgradeHold(context, write))
    throw new BadRequestError(HOLD_DELETION_MESSAGE);
  const delayed = getLockDelayedKey(context, write);
  if (delayed !== undefined) {
    context.logger.warn("Lock rejected: the key is under lock-delay", {
      key: byteStringToUtf8(delayed),
    });
    return false;
  }
  const { clock } = context.platform;
  const startedAt = clock.now();
  const label = labelKvOp(context, write, options.token);
  const outcome =
    write.verb === "lock"
      ? await applyLock(context, write, label, origin)
      : await propose(context, "kv.write", write, origin, label);
  const result = toKvResponse(outcome, wantsIndex);
  context.metrics.kvApply.observe(clock.now() - startedAt);
  if (write.verb !== "unlock") return result;
  // Wake the waiters before replying. Otherwise the previous holder would always reacquire the lock
  // first.
  await new Promise<void>((resolve) => clock.soon(resolve));
  context.lockHandover.recordRelease(context.state.kv.get(write.key).value, write.session);
  return result;
}

export function toKvResponse(
  outcome: CommandResults["kv.write"],
  wantsIndex = false,
): boolean | number {
  const isApplied = unwrapWriteOutcome(outcome);
  return wantsIndex ? (outcome.index ?? isApplied) : isApplied;
}

/** Applies a transaction. Large results are returned in pages if the caller accepts those. */
export async function applyTxn(
  context: ServerContext,
  origin: WriteOrigin,
  streams: ReadStreamLimiter,
  request: MethodRequest<"Txn.Apply">,
): Promise<TxnResponse> {
  const hasReads = request.ops.some(isReadOnlyOp);
  if (hasReads && readsMoreThan(context.state, request.ops, LARGE_TXN_READ_BYTES))
    return await applyLargeTxn(context, origin, streams, request);
  const response = await commitTxn(context, origin, request);
  const exceedsPage = hasReads && estimateSizeBySampling(response.results) > READ_PAGE_BYTES;
  if (!exceedsPage || !acceptsPages(request)) return response;
  const more = streamPages(context.platform.clock, splitBySize(response.results));
  return { ...response, results: [], more };
}

/** Tries to acquire a lock, after the contenders that have waited longer. */
async function applyLock(
  context: ServerContext,
  write: KvWriteOp & { readonly verb: "lock" },
  label: WriteLabel,
  origin: WriteOrigin,
): Promise<CommandResults["kv.write"]> {
  await context.lockHandover.waitForTurn(write.session, context.state.kv.get(write.key).value);
  const isUnavailable = (): boolean =>
    context.state.kv.wouldFailCondition(write) || isLockDelayed(context, write);
  let outcome: CommandResults["kv.write"] = { kind: "done", value: false };
  await context.lockAttempts.run(
    write.key,
    async () => {
      if (needsBarrier(context, [write])) await context.raft.readBarrier();
      if (isUnavailable()) return false;
      outcome = await propose(context, "kv.write", write, origin, label);
      return unwrapWriteOutcome(outcome);
    },
    isUnavailable,
  );
  return outcome;
}

/**
 * Reports whether lock attempts must wait for a read barrier. An attempt on a held lock is refused
 * without the log, where it could follow the end of the holder's session and skip the lock delay.
 * That refusal is a read, and a new leader may not know the holder yet.
 */
function needsBarrier({ raft, state }: ServerContext, locks: readonly KvWriteOp[]): boolean {
  return locks.some((lock) => !raft.holdsLease() || state.kv.wouldFailCondition(lock));
}

/**
 * Applies a transaction once it has a permit for the stream of its results. An error with code
 * `too-many-requests` or `too-large` therefore means that nothing was written.
 */
async function applyLargeTxn(
  context: ServerContext,
  origin: WriteOrigin,
  streams: ReadStreamLimiter,
  request: MethodRequest<"Txn.Apply">,
): Promise<TxnResponse> {
  const { clock } = context.platform;
  const permit = await context.largeTransactions.acquire({ caller: getCaller(request) });
  let more: PageStream<readonly TxnResult[]> | undefined;
  try {
    await runPageStep(clock, () => checkTxnReadSize(context.state, request.ops));
    const response = await commitTxn(context, origin, request);
    if (response.errors.length > 0 || !acceptsPages(request)) return response;
    more = streams.hold(permit, streamPages(clock, splitBySize(response.results)));
    return { ...response, results: [], more };
  } finally {
    if (more === undefined) permit[Symbol.dispose]();
  }
}

/**
 * Commits a transaction. Lock-delays are checked here because only the leader tracks them; the
 * store checks the rest.
 */
async function commitTxn(
  context: ServerContext,
  origin: WriteOrigin,
  request: MethodRequest<"Txn.Apply">,
): Promise<TxnResponse> {
  const { ops, options } = request;
  const normalized = normalizeTxn(ops);
  const locks = ops.flatMap((op) => (op.kind === "kv" && op.op.verb === "lock" ? op.op : []));
  if (needsBarrier(context, locks)) await context.raft.readBarrier();
  const errors = [
    ...normalized.errors,
    ...ops.flatMap((op, opIndex) => [
      ...lockDelayError(context, op, opIndex),
      ...nodeIdError(context, op, opIndex),
      ...upgradeHoldError(context, op, opIndex),
    ]),
  ].sort((a, b) => a.opIndex - b.opIndex);
  if (errors.length > 0) return { results: [], errors };
  if (locks.some((lock) => context.state.kv.wouldFailCondition(lock))) {
    const preview = context.state.preview({ ops: normalized.ops });
    if (preview.kind === "fails" && "errors" in preview.result) return preview.result;
  }
  const { clock } = context.platform;
  const startedAt = clock.now();
  const removes = normalized.ops.some(
    (op) =>
      (op.kind === "service" || op.kind === "check") &&
      (op.verb === "delete" || op.verb === "delete-cas"),
  );
  const labels = normalized.ops.map((op) => labelTxnOp(context, op, options.token));
  const response = await (removes
    ? propose(context, "txn.remove", { ops: normalized.ops, at: clock.wall() }, origin, labels)
    : propose(context, "txn", { ops: normalized.ops }, origin, labels));
  context.metrics.txnApply.observe(clock.now() - startedAt);
  return response;
}

function nodeIdError(context: ServerContext, op: TxnOp, opIndex: number): readonly TxnError[] {
  const what =
    op.kind === "node" && (op.verb === "set" || op.verb === "cas")
      ? findNodeIdConflict(context, op.node)
      : undefined;
  return what === undefined ? [] : [{ opIndex, what }];
}

function upgradeHoldError(context: ServerContext, op: TxnOp, opIndex: number): readonly TxnError[] {
  const endsHold = op.kind === "kv" && endsUpgradeHold(context, op.op);
  return endsHold ? [{ opIndex, what: HOLD_DELETION_MESSAGE }] : [];
}

function lockDelayError(context: ServerContext, op: TxnOp, opIndex: number): readonly TxnError[] {
  if (op.kind !== "kv" || op.op.verb !== "lock") return [];
  const delayed = getLockDelayedKey(context, op.op);
  return delayed === undefined
    ? []
    : [{ opIndex, what: `failed to lock key "${byteStringToUtf8(delayed)}" due to lock delay` }];
}

function getLockDelayedKey(context: ServerContext, write: KvWriteOp): ByteString | undefined {
  return write.verb === "lock" && isLockDelayed(context, write) ? write.key : undefined;
}

/**
 * Throws an error with code `too-large` if a transaction would read more data than fits in its
 * response. The check runs before the transaction is proposed, so a rejected transaction writes
 * nothing.
 */
function checkTxnReadSize(state: Pick<StateStore, "kv">, ops: readonly TxnOp[]): void {
  if (!readsMoreThan(state, ops, MAX_TXN_READ_BYTES)) return;
  const advice = "Read the keys in a transaction without writes, or with ?recurse";
  throw new KvorumError(
    "too-large",
    `Transaction reads more than ${MAX_TXN_READ_BYTES / 2 ** 20} MiB and was not applied. ${advice}`,
  );
}

function readsMoreThan(
  state: Pick<StateStore, "kv">,
  ops: readonly TxnOp[],
  maxBytes: number,
): boolean {
  let bytes = 0;
  for (const op of ops) {
    bytes += measureRead(state, op, maxBytes - bytes);
    if (bytes > maxBytes) return true;
  }
  return false;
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
