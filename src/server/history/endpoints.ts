import { formatGoJsonTime, TimeSlicer } from "../../lib/platform/index.ts";
import { type ByteString, bytesToByteString } from "../../lib/util/byte-string.ts";
import { quoteGoBytes } from "../../lib/util/encoding/go-quote.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import {
  acceptsPages,
  DATA_WRITE,
  getCaller,
  type HistoryPoint,
  type HistoryRows,
  type KvEntry,
  type KvWriteOp,
  type MethodRequest,
  type MethodResponse,
  NEUTRAL_WRITE,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { splitBySize } from "../endpoints/assemble.ts";
import type { OrchestratorDeps } from "../endpoints/orchestrator.ts";
import { watchRetainedMemory } from "../reads/large-reads.ts";
import { type AbsolutePoint, PastKeys } from "./past-keys.ts";

/** A client whose clock is slightly ahead of the leader's can still ask for its present. */
const MAX_CLOCK_SKEW_MS = 5_000;
/** One batch is one transaction, which is applied within a few milliseconds. */
const MAX_RESTORE_WRITES = 500;

type ReadDeps = Pick<OrchestratorDeps, "context" | "streams">;
type RestoreWrite = Extract<KvWriteOp, { readonly verb: "cas" | "delete-cas" }>;

export function listVersions(
  deps: ReadDeps,
  request: MethodRequest<"History.Versions">,
): Promise<MethodResponse<"History.Versions">> {
  return readPast(deps, request, (past) => past.listVersions(request.limit || Infinity));
}

export function listEntries(
  deps: ReadDeps,
  request: MethodRequest<"History.Entries">,
): Promise<MethodResponse<"History.Entries">> {
  return readPast(deps, request, function* (past, isVisible) {
    const entries = yield* past.listEntries(request.at && resolvePoint(deps.context, request.at));
    // An unreadable prefix may contain readable keys, so only its name is hidden.
    const purged = past.purged.map((row) =>
      isVisible(row.key) ? row : { ...row, key: request.key },
    );
    if (purged[0] === undefined || request.partial) return [...purged, ...entries];
    const problem = `The history of ${quoteGoBytes(purged[0].key)} was purged after that point`;
    throw new KvorumError("conflict", `${problem}. Other keys can still be read or restored`);
  });
}

async function readPast<Row>(
  { context, streams }: ReadDeps,
  request: MethodRequest<"History.Versions" | "History.Entries">,
  read: (past: PastKeys, isVisible: (key: string) => boolean) => Generator<void, readonly Row[]>,
): Promise<HistoryRows<Row>> {
  const { raft, state, access, settings, platform } = context;
  await raft.readBarrier();
  const authorizer = access.tokens.authorizer(request.options.token);
  const isVisible = (key: string): boolean => authorizer.allows("key", key, "read");
  const showsRecentValues = settings.journalValues !== false;
  const past = new PastKeys(state, { ...request, isVisible, showsRecentValues });
  const slicer = new TimeSlicer(platform.clock, { kind: "rpc", name: "History" });
  const rows = await slicer.drive(read(past, isVisible), "history");
  const pages = splitBySize(rows);
  const value: readonly Row[] = pages.next().value;
  if (value.length === rows.length || !acceptsPages(request)) return { value: rows };
  const queued = { caller: getCaller(request), kind: "History" };
  return { value, more: streams.open(queued, () => pages, watchRetainedMemory(state)) };
}

/** Throws `BadRequestError` for a point in the future, whose answer could still change. */
function resolvePoint(
  { state, platform }: ServerContext,
  { kind, value }: HistoryPoint,
): AbsolutePoint {
  const now = platform.clock.wall();
  if (kind === "index" && value > state.lastIndex)
    throw new BadRequestError(`Index ${value} is in the future: the last is ${state.lastIndex}`);
  if (kind === "time" && value > now + MAX_CLOCK_SKEW_MS)
    throw new BadRequestError(`The time is in the future: it is now ${formatGoJsonTime(now)}`);
  return kind === "index" ? { index: value } : { timeMs: kind === "age" ? now - value : value };
}

/**
 * Applies the writes whose keys are unchanged and not locked, in one transaction. Returns the keys
 * that still differ afterwards, so a repeated request has the same result.
 */
export async function restoreKeys(
  context: ServerContext,
  request: MethodRequest<"History.Restore">,
): Promise<readonly ByteString[]> {
  const writes = validateRestore(request);
  await context.raft.readBarrier();
  const getEntry = (key: ByteString): KvEntry | undefined => context.state.kv.get(key).value;
  // Checking the index here as well keeps a write from matching a lock that is taken meanwhile.
  let pending = writes.filter(({ key, index }) => {
    const { session = "", modifyIndex = 0 } = getEntry(key) ?? {};
    return session === "" && modifyIndex === index;
  });
  while (pending.length > 0) {
    const ops = pending.map((op) => ({ kind: "kv", op }) as const);
    const { errors } = await propose(context, "txn", { ops }, DATA_WRITE, request.options.token);
    if (errors.length === 0) break;
    const failed = new Set(errors.map(({ opIndex }) => opIndex));
    pending = pending.filter((_, at) => !failed.has(at));
  }
  const applied = new Set(pending);
  return writes
    .filter((write) => !applied.has(write) && !isResultOf(write, getEntry(write.key)))
    .map(({ key }) => key);
}

function validateRestore({ prefix, writes }: MethodRequest<"History.Restore">): RestoreWrite[] {
  if (writes.length > MAX_RESTORE_WRITES)
    throw new BadRequestError(`One request can restore at most ${MAX_RESTORE_WRITES} keys`);
  return writes.map((write) => {
    if (write.verb !== "cas" && write.verb !== "delete-cas")
      throw new BadRequestError("Every write of a restore needs the key's expected index");
    if (write.key === "" || !write.key.startsWith(prefix))
      throw new BadRequestError(`${quoteGoBytes(write.key)} is not a key under the prefix`);
    return write;
  });
}

function isResultOf(write: RestoreWrite, entry: KvEntry | undefined): boolean {
  if (write.verb === "delete-cas") return entry === undefined;
  const hasValue = entry?.value === bytesToByteString(write.value);
  return hasValue && entry.flags === write.flags && entry.expiresAfterMs === write.expiresAfterMs;
}

export async function listRules({
  raft,
  state,
}: ServerContext): Promise<MethodResponse<"History.Rules">> {
  await raft.readBarrier();
  const { retention, history } = state.tables;
  const rules = retention.rows.valuesUnder("");
  return rules.map((rule) => ({ ...rule, bytes: history.rows.bytesUnder(rule.prefix) }));
}

export async function setRule(
  context: ServerContext,
  { options: _, ...body }: MethodRequest<"History.Retain">,
): Promise<void> {
  unwrapWriteOutcome(await propose(context, "history.retain", body));
}

export async function purge(
  context: ServerContext,
  { options, ...body }: MethodRequest<"History.Purge">,
): Promise<void> {
  unwrapWriteOutcome(await propose(context, "history.purge", body, NEUTRAL_WRITE, options.token));
}
