// Chooses the snapshot onto which a recovery replays the later commands.
import { LOG_START } from "../../cluster/raft/index.ts";
import type { MergedLog } from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type LockDelay,
  mendSnapshot,
  readSnapshotHeader,
  readStamp,
  type SnapshotBlocks,
  StateStore,
} from "../../server/state/index.ts";
import type { SnapshotSummary, Source, SourceSnapshot } from "./sources/source.ts";
import { isAfter, Walk, type WalkOptions, type WalkStart } from "./walk.ts";

export interface Findings {
  /** The damaged files. Another copy may have made up for them. */
  readonly damage: string[];
  readonly missing: string[];
  readonly uncertain: string[];
}

export interface Base extends WalkStart, SnapshotSummary {
  /** The encoded state, which `loadBase` consumes. Empty for the state before the first entry. */
  readonly blocks: (Buffer | undefined)[];
  /** Whether rows or earlier writes may be missing. */
  readonly hasGaps: boolean;
}

interface Choice {
  readonly base: Base;
  readonly walk: Walk;
}

const EMPTY_BASE: Base = {
  ...LOG_START,
  path: "the start of the log",
  source: undefined,
  termEnds: [],
  timeMs: 0,
  logHash: undefined,
  leaderTerm: 0,
  blocks: [],
  hasGaps: false,
};

/**
 * Returns the best base from which the commands reach the newest snapshot: a verified snapshot, the
 * empty state, a doubtful snapshot, or else the intact parts of several. Rejects with code
 * `not-found` if all snapshots are after the stop point.
 */
export async function chooseBase(options: WalkOptions, findings: Findings): Promise<Choice> {
  const snapshots = options.sources
    .flatMap((source) => source.snapshots.map((snapshot) => ({ ...snapshot, source })))
    .sort((a, b) => b.index - a.index);
  const epochStart = snapshots.find(({ startsEpoch }) => startsEpoch)?.index ?? 0;
  const flawed: Base[] = [];
  let verified: Base | undefined;
  for (const snapshot of snapshots) {
    const { index, savedAtMs = 0 } = snapshot;
    if (index < epochStart || isAfter(options.at, index, savedAtMs)) continue;
    const base = await readBase(snapshot, flawed, findings);
    if (isAfter(options.at, index, base.timeMs || savedAtMs || findLaterTimeMs(options.log, index)))
      continue;
    if (isWhole(base) && base.doubt === undefined) {
      verified = base;
      break;
    }
    flawed.push(base);
  }
  if (epochStart === 0 && (snapshots.length === 0 || options.log.entries.has(1)))
    verified ??= EMPTY_BASE;
  const partial = flawed.filter(({ savedAtMs }) => savedAtMs === undefined);
  if (verified !== undefined) {
    const walk = await Walk.run(verified, options);
    if (walk.contiguousIndex >= (partial[0]?.index ?? 0)) return { base: verified, walk };
  }
  const base = await repairBase(partial, verified, options, findings);
  return { base, walk: await Walk.run(base, options) };
}

/** Returns an upper bound on the time of a snapshot whose header has none. */
function findLaterTimeMs({ entries }: MergedLog, snapshotIndex: number): number {
  for (let index = snapshotIndex + 1; entries.has(index); index++) {
    const entry = entries.get(index);
    if (entry?.kind === "command") return readStamp(entry.data).timeMs;
  }
  return Number.POSITIVE_INFINITY;
}

/** Reads a snapshot, and fills its damaged blocks from identical snapshots among `others`. */
async function readBase(
  { read, ...snapshot }: SourceSnapshot & { readonly source: Source },
  others: readonly Base[],
  { damage }: Findings,
): Promise<Base> {
  const { path, contentId } = snapshot;
  const {
    blocks: own,
    correctedBits,
    error,
    timeMs,
    leaderTerm = 0,
    hasGaps = false,
  } = await read();
  const damagedBlocks = correctedBits + own.filter((block) => block === undefined).length;
  if (damagedBlocks > 0)
    damage.push(
      `"${path}": ${error ?? `${damagedBlocks} of ${own.length} blocks fail their checksums`}`,
    );
  const twin = others.findLast(
    (other) =>
      contentId !== undefined && other.contentId === contentId && other.doubt === undefined,
  );
  const blocks = own.map((block, at) => block ?? twin?.blocks[at]);
  const header = blocks[0] && readSnapshotHeader(blocks[0]);
  return {
    ...snapshot,
    ...(correctedBits > 0 && {
      doubt: "had single wrong bits, which were corrected by its checksums",
    }),
    ...(hasGaps && { doubt: "comes from a salvage that lacked some writes" }),
    blocks,
    timeMs: timeMs ?? header?.lastWriteMs ?? 0,
    logHash: header?.logHash,
    leaderTerm,
    hasGaps,
  };
}

/** Makes a base from snapshots that are doubtful or damaged. `flawed` has the newest first. */
async function repairBase(
  flawed: readonly Base[],
  older: Base | undefined,
  { log, pause }: WalkOptions,
  findings: Findings,
): Promise<Base> {
  let oldestUsable: number = flawed[0]?.index ?? 0;
  while (log.entries.has(oldestUsable)) oldestUsable--;
  const usable = flawed.filter(({ index }) => index >= oldestUsable);
  const oldest = usable.at(-1);
  if (oldest === undefined) {
    const skipped = findings.damage.map((text) => `Skipped ${text}`);
    throw new KvorumError("not-found", ["no intact snapshot is old enough", ...skipped].join(". "));
  }
  for (const base of usable.filter(isWhole)) {
    try {
      await loadBase({ ...base, blocks: [...base.blocks] }, pause);
      findings.uncertain.push(`The snapshot "${base.path}" ${base.doubt}`);
      return { ...base, logHash: undefined };
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      findings.damage.push(`"${base.path}": ${error.message}`);
      base.blocks.fill(undefined);
    }
  }
  // Rows from a newer snapshot end up current, because the log repeats their later changes.
  const donors: SnapshotBlocks[] = flawed
    .filter((base) => base !== oldest && base.contentId !== undefined)
    .map(({ blocks }) => blocks);
  if (older !== undefined) donors.push(older.blocks);
  const { content, missing, borrowed } = mendSnapshot(oldest.blocks, donors, oldest.index);
  for (const part of missing)
    findings.missing.push(
      `No snapshot has ${part}, so only their changes after entry ${oldest.index} remain`,
    );
  for (const part of borrowed)
    findings.uncertain.push(
      `Another snapshot supplied ${part}, which can be out of step with the rest`,
    );
  return { ...oldest, blocks: [Buffer.from(content)], logHash: undefined, hasGaps: true };
}

function isWhole({ blocks }: Base): boolean {
  return !blocks.includes(undefined);
}

/** Builds the state of a base, and releases each block once it is decoded. */
export async function loadBase(
  { blocks, index, hasGaps }: Base,
  pause: () => Promise<void>,
): Promise<StateStore> {
  // As after a restart, each replayed lock delay starts again.
  const delays = new Map<string, LockDelay>();
  const state = new StateStore({
    pause,
    onEvents: (events) => {
      for (const event of events)
        if (event.kind === "lock-freed")
          delays.set(event.key, { key: event.key, delayNs: event.delayNs });
    },
    listLockDelays: () => [...delays.values()],
  });
  if (index > 0) await state.restore(async () => blocks.shift() ?? new Uint8Array(), { index });
  if (hasGaps) state.tables.receipts.tolerateGaps();
  return state;
}
