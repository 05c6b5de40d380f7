import { checkLinearizable, type Interval, type Model } from "../../sim/checkers/linearizable.ts";
import type { Change, Period, Write } from "../history.ts";
import {
  changesKey,
  type Evidence,
  type Findings,
  getSettledMs,
  isDelete,
  mayHaveApplied,
  readsKey,
} from "./rule.ts";

/** Orders a response before a request that was sent at the same virtual time. */
const TIE_BREAK_MS = 1e-6;

type Value = string | undefined;

type KeyCall =
  | { readonly kind: "set" | "get" | "mismatch"; readonly value: Value }
  | { readonly kind: "swap"; readonly expected: Value; readonly value: Value }
  | { readonly kind: "unknown-delete" }
  | { readonly kind: "restore"; readonly candidates: readonly Value[] };

interface KeyState {
  /** The possible values. There are several between a restore and the next read. */
  readonly values: readonly Value[];
  /** Deletes that may still take effect. A count saves the search from trying every subset. */
  readonly pendingDeletes: number;
}

const KEY: Model<KeyState, KeyCall> = {
  initial: { values: [undefined], pendingDeletes: 0 },
  step(state, call) {
    switch (call.kind) {
      case "set":
        return { ...state, values: [call.value] };
      case "get":
        return observe(state, call.value);
      case "swap": {
        const matched = observe(state, call.expected);
        return matched && { ...matched, values: [call.value] };
      }
      case "mismatch": {
        if (!state.values.includes(call.value)) return state;
        const values = state.values.filter((value) => value !== call.value);
        if (values.length > 0) return { ...state, values };
        return call.value === undefined ? undefined : observe(state, undefined);
      }
      case "unknown-delete":
        return { ...state, pendingDeletes: state.pendingDeletes + 1 };
      case "restore":
        return { ...state, values: call.candidates };
    }
  },
  isRead: ({ kind }) => kind === "get" || kind === "mismatch",
  keyOf: ({ values, pendingDeletes }) => `${pendingDeletes} ${values.join()}`,
};

function observe(state: KeyState, value: Value): KeyState | undefined {
  const { values, pendingDeletes } = state;
  if (values.length === 1 && values[0] === value) return state;
  if (values.includes(value)) return { values: [value], pendingDeletes };
  if (value !== undefined || pendingDeletes === 0) return undefined;
  return { values: [undefined], pendingDeletes: pendingDeletes - 1 };
}

/** Checks that each key's writes, and its reads that are not stale, have a sequential order. */
export function* checkKeysAreLinearizable(evidence: Evidence): Findings {
  for (const key of evidence.writesByKey.keys()) {
    const reads = listReads(evidence, key);
    if (reads.length === 0) continue;
    const intervals = [...reads, ...listWrites(evidence, key), ...listRestores(evidence, key)];
    const verdict = checkLinearizable(KEY, intervals);
    yield verdict === "linearizable" ? undefined : `the history of ${key} is ${verdict}`;
  }
}

/** Converts a period for the search. A call without an end may also never take effect. */
export function toInterval<T>(call: T, { fromMs, toMs }: Period): Interval<T> {
  const invoked = fromMs + TIE_BREAK_MS;
  return { call, invoked, returned: Number.isFinite(toMs) ? Math.max(invoked, toMs) : undefined };
}

function listReads(evidence: Evidence, key: string): readonly Interval<KeyCall>[] {
  const reads = evidence.reads.filter((read) => read.mode !== "stale" && readsKey(read, key));
  return reads.map((read) => {
    const value = read.entries.find((entry) => entry.key === key)?.value;
    const write = value === undefined ? undefined : evidence.writesByValue.get(value);
    if (write === undefined || evidence.mayHaveRestored(write.fromMs, read.toMs))
      return toInterval({ kind: "get", value }, read);
    // A value never returns, so its read fits at its own start or right after the write.
    const { toMs } = getEffectPeriod(evidence, write);
    return toInterval({ kind: "get", value }, { fromMs: read.fromMs, toMs });
  });
}

/** Returns the period from a write's start until it was acknowledged or first read. */
function getEffectPeriod(evidence: Evidence, write: Write): Period {
  const readMs = evidence.firstReadMs.get(write) ?? Number.POSITIVE_INFINITY;
  return { fromMs: write.fromMs, toMs: Math.min(getSettledMs(write), readMs) };
}

function* listWrites(evidence: Evidence, key: string): Iterable<Interval<KeyCall>> {
  // An unknown write that was never read is left out, as is each failed CAS that it could explain.
  const unread = (evidence.writesByKey.get(key) ?? []).filter(
    (write) => write.outcome === "unknown" && !evidence.firstReadMs.has(write),
  );
  for (const write of evidence.history.writes) {
    const change = write.changes.findLast((each) => changesKey(each, key));
    if (change === undefined) continue;
    if (mayHaveApplied(write)) yield* listEffect(evidence, write, change);
    else if (write.outcome === "false" && change.verb === "cas") {
      const isExplained = unread.some(({ fromMs }) => fromMs < write.toMs);
      if (!isExplained)
        yield toInterval({ kind: "mismatch", value: change.expected?.value }, write);
    }
  }
}

function listEffect(evidence: Evidence, write: Write, change: Change): Interval<KeyCall>[] {
  const { fromMs, toMs } = getEffectPeriod(evidence, write);
  if (Number.isFinite(toMs)) return [toInterval(toKeyCall(change), { fromMs, toMs })];
  return isDelete(change) ? [toInterval({ kind: "unknown-delete" }, { fromMs, toMs: fromMs })] : [];
}

function toKeyCall(change: Change): KeyCall {
  if (change.verb === "cas")
    return { kind: "swap", expected: change.expected?.value, value: change.value };
  return { kind: "set", value: change.verb === "set" ? change.value : undefined };
}

function listRestores(evidence: Evidence, key: string): readonly Interval<KeyCall>[] {
  return evidence.rewinds.map(({ fromMs, toMs, savedMs, isCertain }) => {
    const earlier = evidence.writes.filter((write) => write.fromMs < savedMs);
    const values = earlier
      .flatMap(({ changes }) => changes)
      .flatMap((change) => (change.key === key && "value" in change ? change.value : []));
    const period = { fromMs, toMs: isCertain ? toMs : Number.POSITIVE_INFINITY };
    return toInterval({ kind: "restore", candidates: [undefined, ...values] }, period);
  });
}
