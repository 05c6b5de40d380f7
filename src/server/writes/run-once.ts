// The leader's part of exactly-once writes. See the README.
import { assert } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";
import {
  getCaller,
  type IssuedMark,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  NEUTRAL_WRITE,
  type ReceiptNote,
  type WriteId,
  WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { isSettled, mayHaveRivals, WriteSkippedError } from "./claims.ts";
import { runWithinKeyShare } from "./key-share.ts";
import { answerSkippedWrite, describeResponse } from "./repeats.ts";

interface WriteAttempt<M extends MethodName> {
  readonly method: M;
  readonly request: MethodRequest<M>;
  readonly id: WriteId;
}

/** Returns the current epoch and index. */
export async function readWriteMark({
  raft,
  state,
  logVersions,
  getStateAgeMs,
}: ServerContext): Promise<IssuedMark> {
  await logVersions.waitForMinimum();
  if (!raft.holdsLease()) await raft.readBarrier();
  return { epoch: state.epoch, index: state.lastIndex, minEpochAgeMs: getStateAgeMs() };
}

/** Runs the handler of a write, or returns the response of the attempt that has taken effect. */
export async function runOnce<M extends MethodName>(
  context: ServerContext,
  { method, request, id }: WriteAttempt<M>,
  handle: () => MethodResponse<M> | Promise<MethodResponse<M>>,
): Promise<MethodResponse<M>> {
  // A restarted leader may not have applied the entry that allows claims.
  if (!context.logVersions.hasMinimum) await readWriteMark(context);
  try {
    rejectKnownWrite(context, id);
    const isKeyed = id.kind === "key" && !id.isRepeat;
    if (isKeyed)
      return await runWithinKeyShare(context, getCaller(request), id, () =>
        runAndSettle(context, { method, request, id }, handle),
      );
    return await (mayHaveRivals(id)
      ? runAndSettle(context, { method, request, id }, handle)
      : handle());
  } catch (error) {
    if (!(error instanceof WriteSkippedError)) throw error;
    return answerSkippedWrite(context.state, method, request, error.skipped);
  }
}

function rejectKnownWrite({ state }: ServerContext, id: WriteId): void {
  const skipped = id.epoch === state.epoch ? state.tables.receipts.find(id) : undefined;
  if (skipped !== undefined) throw new WriteSkippedError(skipped);
}

/**
 * Runs a handler, and records its outcome if no command has done so. An earlier attempt that is
 * still on its way could otherwise take effect after the caller was told the opposite.
 */
async function runAndSettle<T>(
  context: ServerContext,
  { method, request, id }: WriteAttempt<MethodName>,
  handle: () => T | Promise<T>,
): Promise<T> {
  assert(mayHaveRivals(id), "only an attempt with rivals records whether it is settled");
  const settle = (note: ReceiptNote): Promise<unknown> =>
    propose(context, "write.settle", {}, WriteOrigin.of(request).withNote(note), NEUTRAL_WRITE);
  let response: T;
  try {
    response = await handle();
  } catch (error) {
    if (!isConclusive(error) || isSettled(id)) throw error;
    if (id.isRepeat || id.kind === "marked-key")
      await settle({ error: [error.code, error.message] });
    else {
      // The caller may use its key again after an error, so the error is not recorded.
      await context.raft.readBarrier();
      rejectKnownWrite(context, id);
    }
    throw error;
  }
  const isDryRun = "dryRun" in request && request.dryRun === true;
  if (!isSettled(id) && !isDryRun) await settle(describeResponse(method, response));
  assert(isSettled(id) || isDryRun, "an attempt with rivals is settled before it responds");
  return response;
}

function isConclusive(error: unknown): error is KvorumError {
  const isOutcome = error instanceof KvorumError && !(error instanceof WriteSkippedError);
  return isOutcome && FAILURES[error.code].effect === "final";
}

/**
 * Authorizes and runs an attempt that may be a retry. An earlier attempt may have removed the
 * caller's own permission, for example by deleting its token, so a denial does not prove that the
 * write failed.
 */
export async function authorizeRepeat<M extends MethodName>(
  { access, state }: ServerContext,
  { method, request, id }: WriteAttempt<M>,
  run: () => MethodResponse<M> | Promise<MethodResponse<M>>,
): Promise<MethodResponse<M>> {
  let isAuthorized = false;
  const outcome = access.call(method, request, () => {
    isAuthorized = true;
    return run();
  });
  await Promise.allSettled([outcome]);
  if (isAuthorized) return outcome;
  const skipped = state.tables.receipts.find(id);
  if (skipped === undefined || typeof skipped.verdict === "string") {
    if (!id.isRepeat) return outcome;
    throw new KvorumError(
      "timeout",
      "A server failed during the write, and the token may not repeat it. It may have been applied",
    );
  }
  const response = answerSkippedWrite(state, method, request, skipped);
  // Authorize an empty transaction, which only filters out the results that the token may not read.
  if ("ops" in request) return access.call(method, { ...request, ops: [] }, () => response);
  if (
    typeof response !== "object" ||
    Object.values(response ?? {}).every((one) => one === undefined)
  )
    return response;
  throw new KvorumError(
    "internal",
    "The write was applied, but the token may no longer see its result",
  );
}
