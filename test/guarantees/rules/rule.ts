import type {
  Call,
  Change,
  Conditions,
  History,
  Period,
  Query,
  Read,
  Restore,
  Write,
} from "../history.ts";

/** Yields once for each case that it examines: a violation, or `undefined` if the case is right. */
export type Rule = (evidence: Evidence) => Findings;
export type Findings = Iterable<string | undefined>;

/** A history with the look-ups that the rules share. */
export class Evidence {
  readonly history: History;
  readonly conditions: Conditions;
  /** The restores and recoveries that may have undone writes. */
  readonly rewinds: readonly Restore[];
  /** The successful reads, in the order of their responses. */
  readonly reads: readonly Read[];
  /** The writes that may have taken effect. */
  readonly writes: readonly Write[];
  readonly writesByValue = new Map<string, Write>();
  readonly writesByKey = new Map<string, Write[]>();
  /** The index of each write, as the first read of it reported. */
  readonly indexes = new Map<Write, number>();
  /** When each write was first read. */
  readonly firstReadMs = new Map<Write, number>();

  constructor(history: History, conditions: Conditions) {
    this.history = history;
    this.conditions = conditions;
    this.rewinds = conditions.restores.filter(({ isLossless }) => !isLossless);
    this.reads = history.reads.filter(isOk).sort((a, b) => a.toMs - b.toMs);
    this.writes = history.writes.filter(mayHaveApplied);
    for (const write of this.writes)
      for (const change of write.changes) {
        if (!("value" in change)) continue;
        this.writesByValue.set(change.value, write);
        append(this.writesByKey, change.key, write);
      }
    for (const read of this.reads) this.#learnFrom(read);
  }

  #learnFrom(read: Read): void {
    for (const { value, modifyIndex } of read.entries) {
      const write = this.writesByValue.get(value);
      if (write === undefined) continue;
      if (!this.firstReadMs.has(write)) this.firstReadMs.set(write, read.toMs);
      if (modifyIndex !== undefined && !this.indexes.has(write))
        this.indexes.set(write, modifyIndex);
    }
  }

  /** Returns the writes whose values a read shows. */
  listSources(read: Read): readonly Write[] {
    return read.entries.flatMap(({ value }) => this.writesByValue.get(value) ?? []);
  }

  /** Returns a time before which all acknowledged changes are reflected in the read. */
  getFreshnessMs(read: Read): number {
    if (read.mode !== "stale") return read.fromMs;
    return Math.max(0, ...this.listSources(read).map(({ fromMs }) => fromMs));
  }

  mayHaveRestored(fromMs: number, toMs: number): boolean {
    return this.rewinds.some((rewind) => overlaps(rewind, { fromMs, toMs }));
  }

  mayHaveBegunEpoch(fromMs: number, toMs: number): boolean {
    return this.conditions.restores.some((restore) => overlaps(restore, { fromMs, toMs }));
  }

  isCalm(fromMs: number, toMs: number): boolean {
    return this.conditions.calm.some((calm) => calm.fromMs <= fromMs && toMs <= calm.toMs);
  }

  /** Reports whether a matching change may have taken effect between two times. */
  mayHaveChanged(fromMs: number, toMs: number, matches: (change: Change) => boolean): boolean {
    return this.writes.some(
      (write) => write.fromMs < toMs && getSettledMs(write) > fromMs && write.changes.some(matches),
    );
  }
}

export function isOk({ outcome }: Call): boolean {
  return outcome === "ok";
}

export function mayHaveApplied({ outcome }: Call): boolean {
  return outcome === "ok" || outcome === "unknown";
}

/** Returns the time after which a call can no longer take effect. */
export function getSettledMs({ outcome, toMs }: Call): number {
  return outcome === "unknown" ? Number.POSITIVE_INFINITY : toMs;
}

export function overlaps(a: Period, b: Period): boolean {
  return a.fromMs < b.toMs && b.fromMs < a.toMs;
}

export function isDelete({ verb }: Change): boolean {
  return verb === "delete" || verb === "delete-tree";
}

export function changesKey(change: Change, key: string): boolean {
  return change.verb === "delete-tree" ? key.startsWith(change.key) : key === change.key;
}

export function readsKey(query: Query, key: string): boolean {
  return query.view === "prefix" ? key.startsWith(query.key) : key === query.key;
}

export function groupBy<T>(items: readonly T[], getName: (item: T) => string): Iterable<T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) append(groups, getName(item), item);
  return groups.values();
}

function append<T>(groups: Map<string, T[]>, name: string, item: T): void {
  const group = groups.get(name);
  if (group === undefined) groups.set(name, [item]);
  else group.push(item);
}

export function formatResult({ entries }: Read): string {
  return `[${entries.map(({ key, value }) => `${key}=${value}`).join(" ")}]`;
}

export function formatPeriod({ fromMs, toMs }: Period): string {
  return `${fromMs.toFixed(0)} to ${toMs.toFixed(0)} ms`;
}

export function describeCall(call: Call): string {
  return `${call.client} on ${call.agent}, ${formatPeriod(call)}`;
}

export function describeRead(read: Read): string {
  const index = read.index === undefined ? "" : ` at index ${read.index}`;
  const query = `${read.mode} ${read.view} read of ${read.key}`;
  return `${query} (${describeCall(read)}) gave ${formatResult(read)}${index}`;
}
