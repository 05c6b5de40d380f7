import { type ByteString, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { type Explanation, explain } from "../../model/index.ts";
import { findRule, measureLatestChange, type StateStore } from "../state/index.ts";
import { getReserveBytes } from "./capacity.ts";
import { NEARLY_FULL_RATIO, UNDO_RESERVE_RATIO } from "./limits.ts";

const MIB = 1024 * 1024;

/** Holds room for the latest change of each retained prefix, so that other data cannot displace it. */
export class UndoRoom {
  readonly #state: StateStore;
  #total = { index: -1, bytes: 0 };

  constructor(state: StateStore) {
    this.#state = state;
  }

  /**
   * Returns the history that counts toward the quota, or 0 while all history fits easily. A write to
   * `key` replaces the latest change of its own prefix, so it may use that room.
   */
  getHeldBytes(quotaBytes: number, key?: string): number {
    const { tables, lastIndex, sizeBytes } = this.#state;
    const { bytes } = tables.history.rows;
    if (bytes === 0 || sizeBytes + bytes < quotaBytes * NEARLY_FULL_RATIO) return 0;
    if (this.#total.index !== lastIndex) {
      const totalBytes = this.#listChanges().reduce((sum, change) => sum + change.bytes, 0);
      this.#total = { index: lastIndex, bytes: totalBytes };
    }
    const heldBytes = this.#total.bytes - getReserveBytes(quotaBytes) * UNDO_RESERVE_RATIO;
    if (heldBytes <= 0) return 0;
    const rule = key === undefined ? undefined : findRule(tables, key);
    const ownBytes = rule ? measureLatestChange(tables.history, rule.prefix).bytes : 0;
    return Math.max(0, heldBytes - ownBytes);
  }

  /** Names the prefix that holds the most room. There must be one. */
  explain(): Explanation {
    const { prefix, bytes } = this.#listChanges().reduce((a, b) => (b.bytes > a.bytes ? b : a));
    const size = (bytes / MIB).toFixed(1);
    return explain("store-undo", { prefix: byteStringToUtf8(prefix) || "/", size });
  }

  #listChanges(): readonly { readonly prefix: ByteString; readonly bytes: number }[] {
    const { retention, history } = this.#state.tables;
    return retention.rows
      .valuesUnder("")
      .map(({ prefix }) => ({ prefix, bytes: measureLatestChange(history, prefix).bytes }));
  }
}
