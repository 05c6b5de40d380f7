// Keeps one token from using up the room for idempotency keys. Only the leader counts, so the
// state machine applies every entry as before.
import { createHash } from "node:crypto";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import type { WriteId } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { createRefusal } from "./repeats.ts";

/** A token may use this many times the room that is still free. */
const MAX_USED_TO_FREE_RATIO = 15;
/** Receipts age only with new writes, so a token over its share may still write at this interval. */
const THROTTLED_INTERVAL_MS = 5_000;

interface KeyUsage {
  readonly bytes: number;
  readonly admittedAt: number;
}

/** Returns a generation's usage by token. It has at most one entry for each receipt. */
const getUsage = memoizeByObject((_generation: object) => new Map<string, KeyUsage>());

/** Runs a write with a caller's key, or rejects with code `too-many-requests`. */
export async function runWithinKeyShare<T>(
  { state, platform }: ServerContext,
  token: string,
  id: WriteId,
  run: () => Promise<T>,
): Promise<T> {
  const { current, freeBytes } = state.tables.receipts.keyPool;
  const usage = getUsage(current);
  // Without ACLs, a token is any text of any length.
  const caller = createHash("sha256").update(token).digest("base64");
  const now = platform.clock.now();
  const known = usage.get(caller);
  if (known !== undefined && known.bytes > MAX_USED_TO_FREE_RATIO * freeBytes) {
    if (now - known.admittedAt < THROTTLED_INTERVAL_MS) throw createRefusal("full");
    usage.set(caller, { ...known, admittedAt: now });
  }
  const response = await run();
  const addedBytes = current.receipts.get(id.writer)?.bytes;
  if (addedBytes !== undefined)
    usage.set(caller, { bytes: (usage.get(caller)?.bytes ?? 0) + addedBytes, admittedAt: now });
  return response;
}
