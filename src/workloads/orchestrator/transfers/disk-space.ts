import { formatMebibytes } from "../../../lib/util/byte-size.ts";
import { type Explanation, explain } from "../../../model/index.ts";
import type { VolumeRow } from "../../../model/workload/index.ts";
import { type JobTracker, listJobs } from "./jobs.ts";

/**
 * Returns why a prepared move does not fit on its target, beside the moves in `others` that are
 * already on their way there.
 */
export function explainShortDisk(
  rows: readonly VolumeRow[],
  others: readonly VolumeRow[],
  tracker: JobTracker,
): Explanation | undefined {
  const { kind, target } = rows[0]?.transfer ?? {};
  if (kind !== "move" || target === undefined) return undefined;
  const getReports = (row: VolumeRow) => listJobs(row).map((job) => tracker.getReport(job));
  let needed = 0;
  let spare = Number.POSITIVE_INFINITY;
  let freed = 0;
  for (const [source, receiver] of rows.map(getReports)) {
    needed += source?.totalBytes ?? 0;
    spare = Math.min(spare, receiver?.spareBytes ?? spare);
    // The target deletes its stale copy first.
    freed += receiver?.totalBytes ?? 0;
  }
  for (const row of others) {
    const isUnderway = row.transfer?.phase === "stopping" || row.transfer?.phase === "copying";
    if (!isUnderway || row.transfer?.target?.nodeId !== target.nodeId) continue;
    const { totalBytes = 0, bytes = 0 } = getReports(row)[0] ?? {};
    spare -= Math.max(0, totalBytes - bytes);
  }
  if (needed <= spare + freed) return undefined;
  return explain("disk-too-small", {
    node: target.hostname,
    size: formatMebibytes(needed),
    spare: formatMebibytes(Math.max(0, spare + freed)),
  });
}
