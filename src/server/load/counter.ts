/** Exceeds the number of agents in the largest tested cluster. A name takes up to 300 bytes. */
export const MAX_COUNTED_NAMES = 4_096;

interface CallCounts {
  reads: number;
  writes: number;
}

/** Counts calls by name in two consecutive periods. Counts are never too high. */
export class CallCounter {
  #current = new Map<string, CallCounts>();
  #previous = new Map<string, CallCounts>();

  add(name: string | undefined, isRead: boolean): void {
    if (name === undefined) return;
    const counts = this.#current.get(name) ?? this.#insert(name);
    if (isRead) counts.reads += 1;
    else counts.writes += 1;
  }

  /** Begins a period, and forgets the one before the last. */
  rotate(): void {
    this.#previous = this.#current;
    this.#current = new Map();
  }

  /** Returns the counts of both periods, so a name can occur twice. */
  list(): readonly (readonly [string, Readonly<CallCounts>])[] {
    return [...this.#previous, ...this.#current];
  }

  #insert(name: string): CallCounts {
    if (this.#current.size >= MAX_COUNTED_NAMES) this.#evictQuieterHalf();
    const counts = { reads: 0, writes: 0 };
    // Copy the name, because a substring would keep its whole request in memory.
    this.#current.set(Buffer.from(name).toString(), counts);
    return counts;
  }

  #evictQuieterHalf(): void {
    const totals = Float64Array.from(this.#current.values(), ({ reads, writes }) => reads + writes);
    const median = totals.sort()[totals.length / 2] ?? 0;
    this.#current = new Map(
      [...this.#current].filter(([, { reads, writes }]) => reads + writes > median),
    );
  }
}
