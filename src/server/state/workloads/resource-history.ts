import { estimateSize } from "../../../lib/util/estimate-size.ts";
import type { ResourceChange } from "../../../model/index.ts";
import { MAX_RESOURCE_HISTORY, MAX_RESOURCE_HISTORY_BYTES } from "../limits.ts";

interface Entry {
  readonly change: ResourceChange;
  readonly bytes: number;
}

/**
 * A history of recent changes to Kubernetes objects, used to resume watches. Every server records
 * the history as it applies the log, so a watch can continue on a new leader. The history is not
 * included in snapshots.
 */
export class ResourceHistory {
  readonly #entries: Entry[] = [];
  #bytes = 0;
  /** The index of the loaded snapshot. Earlier changes are unknown. */
  #start = 0;
  /** The index of the newest evicted change, by kind. */
  readonly #evicted = new Map<string, number>();

  /** Records that watches can resume only from `index` or later. */
  startAt(index: number): void {
    this.#start = index;
  }

  add(change: ResourceChange): void {
    const bytes = estimateSize(change.before ?? change.after);
    this.#entries.push({ change, bytes });
    this.#bytes += bytes;
    while (this.#entries.length > MAX_RESOURCE_HISTORY || this.#bytes > MAX_RESOURCE_HISTORY_BYTES)
      this.#evictOldest();
  }

  /** Returns a kind's changes after `index`, oldest first, or `undefined` if some are unknown. */
  since(kind: string, index: number): readonly ResourceChange[] | undefined {
    if (index < Math.max(this.#start, this.#evicted.get(kind) ?? 0)) return undefined;
    const first = this.#entries.findLastIndex(({ change }) => change.index <= index) + 1;
    return this.#entries
      .slice(first)
      .map(({ change }) => change)
      .filter((change) => getKind(change) === kind);
  }

  #evictOldest(): void {
    const oldest = this.#entries.shift();
    if (oldest === undefined) return;
    this.#bytes -= oldest.bytes;
    this.#evicted.set(getKind(oldest.change), oldest.change.index);
  }
}

function getKind({ before, after }: ResourceChange): string {
  return (after ?? before)?.object.kind ?? "";
}
