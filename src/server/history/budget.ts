// Decides how much durable history each prefix keeps.
import type { TreeView } from "../../lib/util/collections/cow-tree.ts";
import type { RetentionRule } from "../../model/index.ts";
import {
  type HistoryRow,
  iterateUnder,
  measureCreationRow,
  measureHistoryRow,
} from "../state/index.ts";

interface HistoryDemand {
  /** The size that the rule allows, up to the history's actual size. */
  readonly wantedBytes: number;
  /** The part of it that the latest change or the largest deletion needs. */
  readonly essentialBytes: number;
}

export interface PrefixDemand extends HistoryDemand {
  readonly latest: { readonly index: number; readonly bytes: number };
}

interface CommandSize {
  readonly index: number;
  bytes: number;
  /** The rows of its deleted trees, and those that restoring their keys would add. */
  exemptBytes: number;
}

/**
 * Measures one rule's history, reading each row once. The size limit excludes the largest recursive
 * delete and its undo, because that is the mistake against which history must protect.
 */
export class HistoryMeter {
  #latest: CommandSize | undefined;
  /** The deletions that are larger than all later ones, oldest first. */
  #deletions: CommandSize[] = [];

  /** `rows` must be frozen, and `bytes` is the size of the rule's part of them. */
  *measure(
    rule: RetentionRule,
    rows: TreeView<HistoryRow>,
    bytes: number,
  ): Generator<void, HistoryDemand> {
    const scannedIndex = this.#latest?.index ?? 0;
    const found: CommandSize[] = [];
    let command: CommandSize | undefined;
    for (const row of iterateUnder(rows, rule.prefix)) {
      if (row.index <= scannedIndex) break;
      if (command?.index !== row.index) command = { index: row.index, bytes: 0, exemptBytes: 0 };
      if (row.index > (this.#latest?.index ?? 0)) this.#latest = command;
      const rowBytes = measureHistoryRow(row.id, row);
      command.bytes += rowBytes;
      if (row.action === "delete-tree")
        command.exemptBytes += row.before.reduce(
          (sum, { key }) => sum + measureCreationRow(row.id, key),
          rowBytes,
        );
      if (command.exemptBytes > (found.at(-1)?.exemptBytes ?? 0)) found.push(command);
      yield;
    }
    const largestFoundBytes = found.at(-1)?.exemptBytes ?? 0;
    this.#deletions = this.#deletions
      .filter(
        ({ index, exemptBytes }) => index > rule.startIndex && exemptBytes > largestFoundBytes,
      )
      .concat(found.reverse());
    const [largest] = this.#deletions;
    const essentialBytes = Math.max(this.#latest?.bytes ?? 0, largest?.bytes ?? 0);
    const limitBytes = Math.max(essentialBytes, rule.maxBytes + (largest?.exemptBytes ?? 0));
    return {
      wantedBytes: Math.min(bytes, limitBytes),
      essentialBytes: Math.min(bytes, essentialBytes),
    };
  }
}

/**
 * Divides room among rules. The latest changes come first, oldest first so that none displaces
 * another, and may exceed the room by `overdraftBytes`. Each rule then gets its essential part if
 * that fits, and an equal share of the rest. Smaller demands leave their remainder to the others.
 */
export function shareRoom<Demand extends PrefixDemand>(
  demands: readonly Demand[],
  roomBytes: number,
  overdraftBytes: number,
): readonly (Demand & { readonly keptBytes: number })[] {
  const shares = demands.map((demand) => ({ ...demand, keptBytes: 0 }));
  let freeBytes = roomBytes;
  for (const share of shares.sort((a, b) => a.latest.index - b.latest.index)) {
    if (share.latest.bytes <= freeBytes + overdraftBytes) share.keptBytes = share.latest.bytes;
    freeBytes -= share.keptBytes;
  }
  freeBytes = Math.max(0, freeBytes);
  for (const share of shares.sort((a, b) => a.essentialBytes - b.essentialBytes)) {
    const addedBytes = Math.max(0, share.essentialBytes - share.keptBytes);
    if (addedBytes > freeBytes) continue;
    share.keptBytes += addedBytes;
    freeBytes -= addedBytes;
  }
  shares.sort((a, b) => a.wantedBytes - a.keptBytes - (b.wantedBytes - b.keptBytes));
  for (const [at, share] of shares.entries()) {
    const addedBytes = Math.min(
      share.wantedBytes - share.keptBytes,
      freeBytes / (shares.length - at),
    );
    share.keptBytes += addedBytes;
    freeBytes -= addedBytes;
  }
  return shares;
}
