// Chooses the state onto which a salvage replays the log.
import type { FoundSnapshot, MergedLog } from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { mendSnapshot, type SnapshotBlocks, type StateStore } from "../../server/state/index.ts";
import { createOfflineStore } from "./offline-state.ts";

export interface SalvageFindings {
  /** The damaged files. Another copy may have made up for them. */
  readonly damage: string[];
  readonly missing: string[];
  readonly uncertain: string[];
}

export interface SalvageBase {
  readonly state: StateStore;
  /** The index in the Raft log at which the state ends. */
  readonly index: number;
}

interface ReadSnapshot extends FoundSnapshot {
  readonly blocks: SnapshotBlocks;
  /** Why the content may be wrong, although no block is missing. */
  readonly doubt: string | undefined;
}

/**
 * Loads the best base from which the log reaches the newest snapshot: a verified snapshot, the empty
 * state, a doubtful snapshot, or else the intact parts of several.
 */
export async function loadSalvageBase(
  snapshots: readonly FoundSnapshot[],
  log: MergedLog,
  recoveredAt: number,
  findings: SalvageFindings,
): Promise<SalvageBase> {
  const newestFirst = [...snapshots].sort((a, b) => b.index - a.index);
  let oldestUsable = newestFirst[0]?.index ?? 0;
  while (oldestUsable > recoveredAt && log.entries.has(oldestUsable)) oldestUsable--;
  const all: ReadSnapshot[] = [];
  for (const found of newestFirst) {
    const snapshot = await readSnapshot(found, findings);
    all.push(snapshot);
    if (snapshot.index >= oldestUsable && isComplete(snapshot) && snapshot.doubt === undefined)
      return load(snapshot.blocks, snapshot.index);
  }
  const usable = all.filter(({ index }) => index >= oldestUsable);
  const oldest = usable.at(-1);
  if (oldestUsable === 0 || oldest === undefined) return { state: createOfflineStore(), index: 0 };
  for (const { blocks, index, path, doubt } of usable.filter(isComplete)) {
    try {
      const base = await load(blocks, index);
      findings.uncertain.push(`The snapshot "${path}" ${doubt}`);
      return base;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      findings.damage.push(`"${path}": ${error.message}`);
    }
  }
  // Rows from a newer snapshot end up current, because the log repeats their later changes.
  const others = all.filter((snapshot) => snapshot !== oldest).map(getVerifiedBlocks);
  const { content, missing, borrowed } = mendSnapshot(
    getVerifiedBlocks(oldest),
    others,
    oldest.index,
  );
  for (const part of missing)
    findings.missing.push(
      `No snapshot has ${part}, so only their changes after entry ${oldest.index} remain`,
    );
  for (const part of borrowed)
    findings.uncertain.push(
      `Another snapshot supplied ${part}, which can be out of step with the rest`,
    );
  const base = await load([content], oldest.index);
  base.state.tables.receipts.tolerateGaps();
  return base;
}

async function readSnapshot(
  found: FoundSnapshot,
  { damage }: SalvageFindings,
): Promise<ReadSnapshot> {
  const { blocks, correctedBits } = await found.read();
  if (found.meta === undefined) {
    damage.push(`"${found.path}": meta.json is missing or damaged`);
    return { ...found, blocks, doubt: "has lost its checksums, so its content is not verified" };
  }
  const damagedBlocks = correctedBits + blocks.filter((block) => block === undefined).length;
  if (damagedBlocks > 0)
    damage.push(
      `"${found.path}": ${damagedBlocks} of ${blocks.length} blocks fail their checksums`,
    );
  const doubt = "had single wrong bits, which were corrected by its checksums";
  return { ...found, blocks, doubt: correctedBits > 0 ? doubt : undefined };
}

function isComplete({ blocks }: ReadSnapshot): boolean {
  return !blocks.includes(undefined);
}

function getVerifiedBlocks({ meta, blocks }: ReadSnapshot): SnapshotBlocks {
  return meta === undefined ? [undefined] : blocks;
}

async function load(
  blocks: readonly (Uint8Array | undefined)[],
  index: number,
): Promise<SalvageBase> {
  const state = createOfflineStore();
  const unread = [...blocks];
  await state.restore(async () => unread.shift() ?? new Uint8Array(), { index });
  return { state, index };
}
