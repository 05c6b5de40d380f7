import type { RaftConfiguration } from "../../cluster/raft/index.ts";
import {
  DataEncryption,
  findLastConfiguration,
  type IntactData,
  type MergedLog,
  mergeLogs,
  readIntactData,
} from "../../cluster/storage/index.ts";
import { formatGoJsonTime, type Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { readStamp } from "../../server/state/index.ts";
import type { OfflineState } from "./offline-state.ts";
import { loadSalvageBase, type SalvageBase, type SalvageFindings } from "./salvage-base.ts";

export interface SalvageOptions {
  readonly platform: Pick<Platform, "files" | "log">;
  /** The data directories of stopped servers, or copies of them. */
  readonly directories: readonly string[];
  /** A file with the master keys of all directories, or empty. */
  readonly keyFile: string;
  /** Whether to apply the entries that follow a missing one. */
  readonly skipsGaps: boolean;
}

export interface SalvageReport extends OfflineState, SalvageFindings {}

/** Combines the intact parts of data directories into one state, and changes none of their files. */
export async function salvage(options: SalvageOptions): Promise<SalvageReport> {
  const sources: IntactData[] = [];
  for (const directory of options.directories)
    sources.push(await readDirectory(directory, options));
  if (sources.every(({ records, snapshots }) => records.length + snapshots.length === 0))
    throw new KvorumError("corrupt", "found no intact entry or snapshot. Restore a backup instead");
  checkOneEpoch(sources);
  const configuration = findLastConfiguration(sources) ?? { servers: [] };
  const findings: SalvageFindings = {
    damage: sources.flatMap(({ damage }) => damage),
    missing: [],
    uncertain: listDoubts(sources, configuration),
  };
  const log = mergeLogs(sources);
  const snapshots = sources.flatMap((source) => source.snapshots);
  const recoveredAt = Math.max(
    0,
    ...snapshots.map(({ meta }) => meta?.configuration.recoveredAt ?? 0),
  );
  const base = await loadSalvageBase(snapshots, log, recoveredAt, findings);
  replay(base, log, options.skipsGaps, findings);
  const term = Math.max(1, ...sources.map(({ head }) => head?.hardState.term ?? 0));
  return { state: base.state, term, configuration, ...findings };
}

async function readDirectory(
  directory: string,
  { platform, keyFile }: SalvageOptions,
): Promise<IntactData> {
  if (!(await platform.files.list(directory)).includes("raft"))
    throw new KvorumError("not-found", `"${directory}" is not a server's data directory`);
  const keys = await DataEncryption.readKeys({ platform, directory, keyFile });
  return readIntactData(platform.files, directory, keys);
}

function checkOneEpoch(sources: readonly IntactData[]): void {
  const recoveries = new Set(sources.map(({ configuration }) => configuration?.recoveredAt));
  // Only its snapshot records a recovery, so without that the log shows the previous epoch.
  const known = sources.flatMap(({ directory, configuration, snapshots }) =>
    configuration === undefined ||
    snapshots.some(({ meta, index }) => meta === undefined && recoveries.has(index))
      ? []
      : { directory, epoch: configuration.epoch ?? "none", servers: configuration.servers },
  );
  const ids = new Set(known[0]?.servers.map(({ id }) => id));
  const isRelated = ({ epoch, servers }: (typeof known)[number]): boolean =>
    epoch === known[0]?.epoch && (epoch !== "none" || servers.some(({ id }) => ids.has(id)));
  if (known.every(isRelated)) return;
  const list = known.map(({ directory, epoch }) => `"${directory}" (epoch ${epoch})`).join(", ");
  throw new KvorumError(
    "conflict",
    `these directories belong to different histories, so salvage them separately: ${list}`,
  );
}

function listDoubts(sources: readonly IntactData[], { servers }: RaftConfiguration): string[] {
  const doubts = sources.flatMap(({ directory, isUntrusted }) =>
    isUntrusted ? `The data in "${directory}" was about to be replaced, and may be wrong` : [],
  );
  const voters = servers.filter(({ suffrage }) => suffrage === "voter");
  const unknown = voters.filter(
    ({ id }) => !sources.some(({ nodeId, isEndKnown }) => isEndKnown && nodeId === id),
  );
  if (unknown.length < voters.length / 2) return doubts;
  const names = unknown.map(({ name, id }) => name || id).join(", ") || "any server";
  return [
    ...doubts,
    `Later writes may have been acknowledged, because the end of these servers' logs is not known: ${names}`,
  ];
}

function replay(
  { state, index: baseIndex }: SalvageBase,
  log: MergedLog,
  skipsGaps: boolean,
  findings: SalvageFindings,
): void {
  const entries = [...log.entries.values()]
    .filter(({ index }) => index > baseIndex)
    .sort((a, b) => a.index - b.index);
  let reached = baseIndex;
  let timeMs = 0;
  let firstGap: number | undefined;
  const noteGapBefore = (next: number): void => {
    if (next <= reached + 1) return;
    firstGap ??= reached;
    state.tables.receipts.tolerateGaps();
    const time = timeMs === 0 ? "" : `, written after ${formatGoJsonTime(timeMs)}`;
    const range =
      next === reached + 2 ? `entry ${next - 1}` : `entries ${reached + 1} to ${next - 1}`;
    findings.missing.push(`Log ${range}${time}`);
  };
  for (const entry of entries) {
    noteGapBefore(entry.index);
    reached = entry.index;
    if (log.uncertain.has(reached))
      findings.uncertain.push(
        `A later leader may have replaced log entry ${reached} and those of its term before it`,
      );
    if (entry.kind !== "command") continue;
    timeMs = readStamp(entry.data).timeMs || timeMs;
    if (firstGap === undefined || skipsGaps) state.apply(entry.index, entry.data);
  }
  noteGapBefore(log.lastIndex + 1);
  const later = entries.filter(({ index }) => index > (firstGap ?? index)).length;
  if (later === 0) return;
  if (skipsGaps)
    findings.uncertain.push(
      `${later} entries were applied after a gap, so their conditions can have had other results`,
    );
  else
    findings.missing.push(
      `${later} intact entries after the first gap. Add -skip-gaps to apply them`,
    );
}
