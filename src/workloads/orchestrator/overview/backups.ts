import { getNextCronTime } from "../../../lib/platform/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import {
  type ClusterProblem,
  type Explanation,
  explain,
  joinExplanations,
  quote,
  readReason,
  toProblemText,
} from "../../../model/index.ts";
import {
  BACKUP_LABELS,
  describeFailedRestore,
  describeOmittedDirectories,
  explainReplacedData,
  formatVolumeReference,
  getActiveBackupJob,
  getBackupDueTime,
  getVolumeLocalName,
  hasBackupLabels,
  isAbsentFromNode,
  isEngineManagedVolume,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { VolumeBackupSummary } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** A backup counts as missed this long after its time, or when the next one is due. */
const MAX_BACKUP_DELAY_MS = 3_600_000;

/** Describes the volumes that have backup labels or a backup job. Yields after each volume. */
export function* summarizeBackups(
  view: WorkloadStateView,
  now: number,
): Generator<void, { backups: VolumeBackupSummary[]; problems: ClusterProblem[] }> {
  const backups: VolumeBackupSummary[] = [];
  const problems: ClusterProblem[] = [];
  let omissions: ReadonlyMap<string, Explanation> | undefined;
  for (const [, row] of view.volumes.entries()) {
    yield;
    if (hasReplacedData(row)) problems.push(describeReplacedData(row));
    const isBackedUp = hasBackupLabels(row) || row.backup?.job?.kind === "backup";
    if (!isBackedUp || row.removing === true) continue;
    // A local volume that has never had a node has no data.
    if (row.binding === undefined && isEngineManagedVolume(row)) continue;
    const node = view.nodes.get(row.binding?.nodeId ?? "");
    if (row.data === "removable" && node !== undefined && isAbsentFromNode(row, node)) continue;
    const volume = formatVolumeReference(row);
    const outage = yield* explainStalledBackup(view, row, now);
    omissions ??= yield* collectOmissions(view);
    const reason =
      outage ?? explainMissedBackup(view, row, now) ?? omissions.get(getVolumeLocalName(row));
    const { savedAt = row.createdAt } = row.backup ?? {};
    backups.push({ volume, savedAt, isMissed: reason !== undefined });
    if (reason === undefined) continue;
    problems.push({
      Code: "backup-missed",
      Severity: outage === undefined ? "warning" : "critical",
      Service: "",
      Node: row.binding?.hostname ?? "",
      ...toProblemText(explain("about-volume", { volume, reason })),
      Count: 1,
      Volume: volume,
    });
  }
  return { backups, problems };
}

function hasReplacedData({ backup, removing }: VolumeRow): boolean {
  return backup?.data?.foundId !== undefined && removing !== true;
}

function describeReplacedData(row: VolumeRow): ClusterProblem {
  const volume = formatVolumeReference(row);
  return {
    Code: "volume-replaced",
    Severity: "critical",
    Service: "",
    Node: row.binding?.hostname ?? "",
    ...toProblemText(explain("about-volume", { volume, reason: explainReplacedData(row) })),
    Count: 1,
    Volume: volume,
  };
}

/** Returns what the backups of each volume omit, by its local name. Yields after each service. */
function* collectOmissions(
  view: WorkloadStateView,
): Generator<void, ReadonlyMap<string, Explanation>> {
  const omissions = new Map<string, Explanation>();
  for (const [, service] of view.services.entries()) {
    for (const [name, text] of describeOmittedDirectories(service))
      omissions.set(name, quote(text));
    yield;
  }
  return omissions;
}

/** Returns why a backup keeps a volume's tasks stopped without making progress, if it does. */
function* explainStalledBackup(
  view: WorkloadStateView,
  row: VolumeRow,
  now: number,
): Generator<void, Explanation | undefined> {
  const job = getActiveBackupJob(row, now);
  if (job?.kind !== "backup" || job.holds !== true || !job.waitsFor) return undefined;
  // Volumes that share a stop wait for each other.
  for (const [, other] of view.volumes.entries()) {
    const current = getActiveBackupJob(other, now);
    const isReading = current?.kind === "backup" && current.holds === true && !current.waitsFor;
    if (isReading && current.nodeId === job.nodeId) return undefined;
    yield;
  }
  const command = `kvorum volume cancel ${formatVolumeReference(row)}`;
  return explain("backup-blocks-tasks", { text: job.waitsFor, command });
}

/** Returns why a volume's scheduled backup has failed, is late or cannot run, if that is so. */
function explainMissedBackup(
  view: WorkloadStateView,
  row: VolumeRow,
  now: number,
): Explanation | undefined {
  let dueAt: number;
  try {
    dueAt = getBackupDueTime(row, getNextCronTime);
  } catch (error) {
    if (error instanceof BadRequestError) return quote(error.message);
    throw error;
  }
  if (row.backup?.job?.kind === "backup" && getActiveBackupJob(row, now) === undefined)
    return quote(
      `its last backup did not finish, because its node stopped responding. Run: kvorum volume backup ${formatVolumeReference(row)}`,
    );
  const schedule = row.spec.Labels[BACKUP_LABELS.schedule];
  if (schedule === undefined) return undefined;
  if (dueAt === Number.POSITIVE_INFINITY) return explain("backup-never-due", { text: schedule });
  const node = view.nodes.get(row.binding?.nodeId ?? "");
  if (node?.description !== undefined && node.description.HasBackupRepository !== true)
    return explain("backup-no-repository");
  const { outcome, savedAt } = row.backup ?? {};
  if (outcome?.kind === "backup" && outcome.error !== undefined)
    return readReason(outcome.error, outcome.errorCode);
  if (savedAt !== undefined && savedAt > now + MAX_BACKUP_DELAY_MS)
    return explain("backup-future", {
      command: `kvorum volume backup ${formatVolumeReference(row)}`,
    });
  const isRunning = getActiveBackupJob(row, now) !== undefined;
  // The first backup of an old volume is late from the moment that it gets its label.
  if (dueAt > now || (isRunning && savedAt === undefined)) return undefined;
  // A volume that has just been restored equals its backup, so its delay counts from the restore.
  if (outcome?.kind === "restore" && outcome.error === undefined)
    dueAt = Math.max(dueAt, outcome.at);
  const nextDueAt = getBackupDueTime(row, getNextCronTime, dueAt);
  if (now < Math.min(nextDueAt, dueAt + MAX_BACKUP_DELAY_MS)) return undefined;
  if (isRunning) return explain("backup-late-running");
  if (row.backup?.recovery !== undefined) return describeFailedRestore(row);
  if (node?.status.state !== "ready") return explain("backup-late-node");
  const advice = row.spec.Labels[BACKUP_LABELS.hook] ? "backup-check-hook" : "backup-check-node";
  return joinExplanations([explain("backup-late"), explain(advice)]);
}
