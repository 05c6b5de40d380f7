import { groupBy } from "../../../lib/util/collections/maps.ts";
import type { StoredBackup } from "../../../model/workload/index.ts";

/** A backup that is dated further ahead than this came from a wrong clock. */
const MAX_CLOCK_SKEW_MS = 600_000;

/**
 * Returns the series for a volume's next backup. The leader proposes one, but cannot see that the
 * volume has started over. That series belongs to the first data ID in it, and any other data gets
 * a series of its own. `stored` is ordered from oldest to newest.
 */
export function chooseSeries(
  stored: readonly StoredBackup[],
  proposed: Pick<StoredBackup, "volumeId" | "clusterId" | "series" | "dataId">,
): string {
  const { volumeId, clusterId, series, dataId } = proposed;
  const own = stored.filter((backup) => backup.volumeId === volumeId);
  const separate = `${series}.${dataId ?? clusterId}`;
  if (own.some((backup) => backup.series === separate)) return separate;
  const members = own.filter((backup) => backup.series === series);
  const identified = members.find((backup) => backup.dataId !== undefined);
  if (identified !== undefined) return identified.dataId === dataId ? series : separate;
  // Backups of 0.3.1 have no data ID. They must keep expiring in the cluster that saved them.
  const newest = members.at(-1);
  return newest === undefined || newest.clusterId === clusterId ? series : separate;
}

/**
 * Returns the backups that newer ones of their series have replaced. `backups` is ordered from
 * oldest to newest. Only a new backup can expire an old one, so a series that has ended, or whose
 * backups fail, keeps what it has.
 */
export function listExpiredBackups(backups: readonly StoredBackup[], now: number): StoredBackup[] {
  // A backup from a clock that ran ahead must not push out those that were saved after it.
  const past = backups.filter(({ time }) => time < now + MAX_CLOCK_SKEW_MS);
  const bySeries = groupBy(past, getSeriesKey);
  const matching = findLastMatchingBackups(past);
  return [...bySeries.values()].flatMap((series) => {
    const retain = series.at(-1)?.retain ?? 0;
    return retain > 0 ? series.slice(0, -retain).filter((backup) => !matching.has(backup)) : [];
  });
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
