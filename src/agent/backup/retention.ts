import type { StoredBackup } from "../../model/workload/index.ts";
import { MAX_CLOCK_SKEW_MS } from "./limits.ts";

/**
 * Returns the backups that newer ones of their series have replaced. `backups` is ordered from
 * oldest to newest. Only a new backup can expire an old one, so a series that has ended, or whose
 * backups fail, keeps what it has.
 */
export function listExpiredBackups(backups: readonly StoredBackup[], now: number): StoredBackup[] {
  const bySeries = new Map<string, StoredBackup[]>();
  // A backup from a clock that ran ahead must not push out those that were saved after it.
  for (const backup of backups.filter(({ time }) => time < now + MAX_CLOCK_SKEW_MS)) {
    const key = `${backup.volumeId} ${backup.series}`;
    const series = bySeries.get(key) ?? [];
    series.push(backup);
    bySeries.set(key, series);
  }
  return [...bySeries.values()].flatMap((series) => {
    const retain = series.at(-1)?.retain ?? 0;
    return retain > 0 ? series.slice(0, -retain) : [];
  });
}
