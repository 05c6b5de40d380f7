import type { MasterKey } from "../../cluster/storage/index.ts";
import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { readStamp } from "../../server/state/index.ts";
import type { Destination } from "./destination/interfaces.ts";
import { decodeCommands, type Frame } from "./frames.ts";
import { selectByIndex } from "./names.ts";
import { type BackupObject, listBackups, readFrames } from "./objects.ts";
import { loadState, type OfflineState } from "./offline-state.ts";

/** The last index or time to include. Without either, everything is included. */
export interface BackupPoint {
  readonly index?: number;
  readonly timeMs?: number;
}

export interface BuildOptions {
  readonly destinations: readonly Destination[];
  readonly masters: readonly MasterKey[];
  /** May be empty if the directories hold only one epoch. */
  readonly epoch: string;
  readonly at: BackupPoint;
}

export interface BuiltState extends OfflineState {
  /** The snapshot file that the commands were applied to. */
  readonly basePath: string;
  /** The Unix time of the last command, or else of the snapshot. */
  timeMs: number;
  /** The index up to which the state is complete. */
  index: number;
  /** Whether a command after the requested point was found, which proves that none is missing. */
  hasPassedPoint: boolean;
  readonly warnings: readonly string[];
}

/** Rebuilds the state at a point from backup destinations. Rejects rather than skip a gap. */
export async function buildFromBackups(options: BuildOptions): Promise<BuiltState> {
  const { destinations, at } = options;
  const found = (await Promise.all(destinations.map(listBackups))).flat();
  const backups = selectEpoch(found, options.epoch);
  const built = await loadBase(backups, options);
  const logs = selectByIndex(backups, "log");
  let knownIndex = Math.max(at.index ?? 0, ...backups.map(({ index }) => index));
  // A copy in a later file can fill a gap, after which the earlier file is usable again.
  for (let unread = logs, before = -1; before < built.index && !built.hasPassedPoint; ) {
    before = built.index;
    const blocked: BackupObject[] = [];
    for (const log of unread) {
      const end = await applyLog(built, log, options);
      knownIndex = Math.max(knownIndex, end);
      if (end > built.index) blocked.push(log);
      if (built.hasPassedPoint) break;
    }
    unread = blocked;
  }
  if (built.hasPassedPoint || built.index >= (at.index ?? knownIndex)) return built;
  throw new KvorumError(
    "corrupt",
    `the writes after index ${built.index} (${formatGoJsonTime(built.timeMs)}) are missing or damaged. ` +
      `Add the other servers' backup directories, or stop there with -at=${built.index}`,
  );
}

function selectEpoch(found: readonly BackupObject[], wanted: string): readonly BackupObject[] {
  const named = found.filter(({ epoch }) => epoch !== "").sort((a, b) => a.savedAt - b.savedAt);
  const newest = new Map(named.map((file) => [file.epoch, file]));
  if (newest.size === 0)
    throw new KvorumError(
      "not-found",
      "found no backups with an epoch. Pass the directories, or use `snapshot restore` for one file",
    );
  if (wanted === "" && newest.size === 1) return named;
  if (newest.has(wanted)) return named.filter(({ epoch }) => epoch === wanted);
  const choices = [...newest.values()].map(
    ({ epoch, datacenter, savedAt, index }) =>
      `-epoch=${epoch} (${datacenter}, last file from ${formatGoJsonTime(savedAt)} at index ${index})`,
  );
  throw new KvorumError("conflict", `choose one of the histories: ${choices.join(", ")}`);
}

/** Loads the newest intact snapshot that is not after the point. */
async function loadBase(
  backups: readonly BackupObject[],
  { masters, at }: BuildOptions,
): Promise<BuiltState> {
  const warnings: string[] = [];
  for (const { destination, name, path, index, savedAt } of selectByIndex(
    backups,
    "snap",
  ).reverse()) {
    if (isAfter(at, index, savedAt)) continue;
    try {
      const loaded = await loadState(destination.get(name), path, masters);
      // The name has the time before the state was frozen, and the ID the time after it.
      const timeMs = Number(loaded.id.split("-").at(-1));
      if (!isAfter(at, index, timeMs))
        return { ...loaded, basePath: path, timeMs, hasPassedPoint: false, warnings };
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code === "config") throw error;
      warnings.push(`Skipped "${path}": ${error.message}`);
    }
  }
  throw new KvorumError("not-found", ["no intact snapshot is old enough", ...warnings].join(". "));
}

/** Applies the frames that continue the state, and returns the last index that the file proves. */
async function applyLog(
  built: BuiltState,
  log: BackupObject,
  options: BuildOptions,
): Promise<number> {
  const { frames, endsWithDamage } = await readFrames(log);
  for (const frame of frames)
    if (!built.hasPassedPoint && frame.after <= built.index && frame.last > built.index)
      await applyFrame(built, frame, options);
  return (frames.at(-1)?.last ?? log.index) + (endsWithDamage ? 1 : 0);
}

async function applyFrame(
  built: BuiltState,
  frame: Frame,
  { masters, at }: BuildOptions,
): Promise<void> {
  const { state } = built;
  for (const { index, data } of await decodeCommands(frame, masters)) {
    if (index <= built.index) continue;
    const timeMs = readStamp(data).timeMs || built.timeMs;
    built.hasPassedPoint = isAfter(at, index, timeMs);
    if (built.hasPassedPoint) return;
    state.apply(state.toLogIndex(index), data);
    built.index = index;
    built.timeMs = timeMs;
  }
  state.applied(frame.last);
  built.index = frame.last;
}

function isAfter(point: BackupPoint, index: number, timeMs: number): boolean {
  return index > (point.index ?? index) || timeMs > (point.timeMs ?? timeMs);
}
