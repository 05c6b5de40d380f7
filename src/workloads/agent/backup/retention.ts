import { formatGoJsonTime } from "../../../lib/platform/index.ts";
import { groupBy } from "../../../lib/util/collections/maps.ts";
import type { StoredBackup } from "../../../model/workload/index.ts";

/** A backup that is dated further ahead than this came from a wrong clock. */
const MAX_CLOCK_SKEW_MS = 600_000;

/** For how many days and months that have backups a volume keeps one beside its recent backups. */
export interface RetentionPeriods {
  readonly retainDays: number;
  readonly retainMonths: number;
}

/**
 * Returns the backups that newer ones of their series have replaced. `backups` is ordered from
 * oldest to newest. Only a new backup can expire an old one, so a series that has ended, or whose
 * backups fail, keeps what it has.
 */
export function listExpiredBackups(
  backups: readonly StoredBackup[],
  now: number,
  periods: RetentionPeriods,
): StoredBackup[] {
  // A backup from a clock that ran ahead must not push out those that were saved after it.
  const past = backups.filter(({ time }) => time < now + MAX_CLOCK_SKEW_MS);
  const allSeries = [...groupBy(past, getSeriesKey).values()];
  const older = allSeries.flatMap((series) => listOlderBackups(series, periods));
  const kept = new Set([...older, ...findLastMatchingBackups(past)]);
  const keptSets = new Set(older.flatMap(({ set }) => set ?? []));
  return allSeries.flatMap((series) => {
    const retain = series.at(-1)?.retain ?? 0;
    const excess = retain > 0 ? series.slice(0, -retain) : [];
    return excess.filter((backup) => !kept.has(backup) && !keptSets.has(backup.set ?? ""));
  });
}

/**
 * Returns the last backup of each data ID, and the first of each recent day and month in UTC. The
 * last of a day could have the damage that happened on that day.
 */
function listOlderBackups(
  series: readonly StoredBackup[],
  { retainDays, retainMonths }: RetentionPeriods,
): readonly StoredBackup[] {
  const backups = series.filter(({ kind }) => kind === "volume");
  const listFirst = (count: number, format: "yyyy-mm" | "yyyy-mm-dd"): StoredBackup[] => {
    const byPeriod = groupBy(backups, ({ time }) => formatGoJsonTime(time).slice(0, format.length));
    const recent = [...byPeriod.values()].reverse().slice(0, count);
    return recent.flatMap((period) => period.slice(0, 1));
  };
  const identified = backups.filter(({ dataId }) => dataId !== undefined);
  const lastOfData = new Map(identified.map((backup) => [backup.dataId, backup]));
  return [
    ...listFirst(retainDays, "yyyy-mm-dd"),
    ...listFirst(retainMonths, "yyyy-mm"),
    ...lastOfData.values(),
  ];
}

/**
 * Returns, for each pair of series, their newest backups from one stop. A database on both volumes
 * can be restored only from these, so later backups of one volume alone must not expire them.
 */
function findLastMatchingBackups(backups: readonly StoredBackup[]): ReadonlySet<StoredBackup> {
  const bySet = new Map<string, Map<string, StoredBackup>>();
  const byPair = new Map<string, readonly StoredBackup[]>();
  for (const backup of backups) {
    if (backup.set === undefined) continue;
    const key = getSeriesKey(backup);
    const members = bySet.get(backup.set) ?? new Map<string, StoredBackup>();
    for (const [otherKey, other] of members)
      if (other.volumeId !== backup.volumeId)
        byPair.set([key, otherKey].sort().join(), [backup, other]);
    bySet.set(backup.set, members.set(key, backup));
  }
  return new Set([...byPair.values()].flat());
}

/** A restored or recovered cluster has the same series as its original, and both may be running. */
function getSeriesKey({ clusterId, recoveryEpoch = "", volumeId, series }: StoredBackup): string {
  return `${clusterId} ${recoveryEpoch} ${volumeId} ${series}`;
}
