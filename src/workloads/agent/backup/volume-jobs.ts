import { formatGoJsonTime } from "../../../lib/platform/index.ts";
import type { SerialQueue } from "../../../lib/util/async/serial-queue.ts";
import { formatMebibytes } from "../../../lib/util/byte-size.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { quoteShellWord } from "../../../lib/util/shell.ts";
import {
  ExplainedError,
  type Explanation,
  encodeWarnings,
  explain,
  findPart,
  joinExplanations,
  quote,
} from "../../../model/index.ts";
import {
  type ArrivingTask,
  BACKUP_LABELS,
  type BackupGrant,
  type BackupJob,
  type BackupResult,
  buildEngineVolumeLabels,
  formatVolumeReference,
  getVolumeDisplayName,
  getVolumeLocalName,
  getVolumeNamespaceUid,
  getVolumeTenant,
  listVolumeBackups,
  parseBackupPolicy,
  type StoredBackup,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { VolumeWorkerLauncher, WorkerProgress } from "../transfer/index.ts";
import {
  chooseMatchingBackup,
  hasUnknownConsistency,
  listSetWarnings,
  planRecovery,
  UNKNOWN_CONSISTENCY,
} from "./backup-sets.ts";
import type { JobLease } from "./job-lease.ts";
import { listClusterWarnings, omitOtherClusters } from "./other-clusters.ts";
import { type BackupRepository, findBackup } from "./repository.ts";
import { chooseSeries } from "./retention.ts";

/** Holds the ID of the restore that created an engine volume. */
const LABEL_RESTORE = "io.kvorum.volume.restore";
const MAX_SUGGESTED_BACKUPS = 4;
const LOCK_ADVICE =
  "The leader removes a dead machine's lock within 15 minutes. If no restic is running, remove it with: restic unlock --remove-all";
const INCONSISTENT_BACKUP = `Files changed during the backup, so its restore will need kvorum volume confirm. For a database, set ${BACKUP_LABELS.stop} or ${BACKUP_LABELS.restore}.`;

export interface JobContext {
  readonly nodeName: string;
  /** The number of backups to keep of a volume without a label for it. */
  readonly retain: number;
  readonly repository: Pick<BackupRepository, "isDirectory" | "list" | "save" | "read">;
  readonly volumes: Pick<
    VolumeWorkerLauncher,
    | "prepare"
    | "getLabels"
    | "create"
    | "remove"
    | "findRunningUser"
    | "removeWorkers"
    | "readArchive"
    | "stageArchive"
    | "run"
  >;
  /** Returns an error if a volume's disk, or one of the declared mounts, is missing. */
  findMissingData(
    volume: VolumeRow,
    signal: AbortSignal,
    requiredMounts?: readonly string[],
  ): Promise<ExplainedError | undefined>;
  /** Gets the images and files with which a task can start again. Rejects if that fails. */
  readonly prefetch: (arriving: ArrivingTask, signal: AbortSignal) => Promise<void>;
  /** Runs a shell command in a task's container, and returns why it failed, if it did. */
  readonly runHook: (
    target: { readonly taskId: string; readonly container: string },
    command: string,
    signal: AbortSignal,
  ) => Promise<string | undefined>;
  /**
   * Let one job of each kind at a time use the disk and the repository. A restore needs no lock, so
   * it must not queue behind a backup that waits for one.
   */
  readonly queues: Readonly<Record<BackupJob["kind"], SerialQueue>>;
  /** By volume ID, the set of the last backup that stopped its tasks. */
  readonly latestSets: Map<string, string>;
}

/** Saves a volume to the repository. Everything that can fail early does so before tasks stop. */
export async function backUpVolume(
  context: JobContext,
  grant: BackupGrant,
  lease: JobLease,
): Promise<BackupResult> {
  const { volume, job, hook, clusterId, recoveryEpoch, series, arriving = [] } = grant;
  const { repository, volumes } = context;
  const { signal } = lease;
  const localName = getVolumeLocalName(volume);
  const policy = parseBackupPolicy(volume);
  // A missing mount also hides the volume, and is the cause to report.
  if (grant.requiredMounts?.length) await requireData(context, grant, signal);
  if ((await volumes.getLabels(localName)) === undefined)
    throw new ExplainedError("not-found", explain("backup-no-data", { node: context.nodeName }));
  await requireData(context, grant, signal);
  if (hook !== undefined && "error" in hook) throw new KvorumError("conflict", hook.error);
  const earlyWarnings = hook ? await checkBeforeHook(context, volume, lease) : [];
  // The hook runs outside the queue, so that a slow one delays no other volume.
  const failure = hook && (await context.runHook(hook, policy.hook ?? "", signal));
  if (failure !== undefined) throw new KvorumError("unavailable", `the hook failed: ${failure}`);
  return runInTurn(context, "backup", lease, async () => {
    const listing = repository.list(signal, {
      onLocked: (holder) => lease.reportWait(`the repository's lock (${holder}). ${LOCK_ADVICE}`),
    });
    const stored = await lease.watchQuery(listing);
    await lease.reportWait("");
    // The disk may have been unmounted while the job waited.
    await requireData(context, grant, signal);
    await volumes.prepare();
    const { dataId, totalBytes } = await identifyData(context, localName, lease);
    const emptyWarnings = totalBytes === 0 ? checkEmptyBackup(stored, volume) : earlyWarnings;
    const dataWarnings =
      emptyWarnings.length > 0 ? emptyWarnings : listReplacementWarnings(stored, volume, dataId);
    const proposed = { volumeId: volume.id, clusterId, series, ...(dataId && { dataId }) };
    for (const task of arriving) await context.prefetch(task, signal);
    const set = policy.stopsTasks ? await stopForBackup(context, volume, lease) : undefined;
    const description = {
      ...proposed,
      kind: "volume" as const,
      name: getVolumeDisplayName(volume),
      node: context.nodeName,
      tenant: getVolumeTenant(volume),
      namespaceUid: getVolumeNamespaceUid(volume) ?? "",
      retain: policy.retain ?? context.retain,
      series: chooseSeries(stored, proposed),
      ...(recoveryEpoch && { recoveryEpoch }),
      ...(set && { set }),
      ...(job.begunAt !== undefined && { capturedAt: job.begunAt }),
      ...(totalBytes !== undefined && { bytes: totalBytes }),
      copy: policy.stopsTasks ? ("stopped" as const) : ("live" as const),
      ...(policy.restoreHook && { restoreHook: policy.restoreHook }),
    };
    let warnings: readonly Explanation[] = [];
    const backupId = await repository.save(
      description,
      async (consume) => {
        const upload: typeof consume = (archive) => consume(lease.watchTransfer(archive));
        const read = await volumes.readArchive(localName, upload, signal);
        // A restore hook exists to deal with changing files.
        if (read.isConsistent) warnings = read.warnings.map(quote);
        else if (!policy.restoreHook) warnings = [INCONSISTENT_BACKUP, ...read.warnings].map(quote);
        // If the hold has lapsed, a task may have written to the volume.
        await lease.renew();
      },
      signal,
    );
    warnings = [...dataWarnings, ...warnings];
    const hasCluster = stored.some((one) => one.kind === "cluster" && one.clusterId === clusterId);
    const advice = repository.isDirectory
      ? "backup-snapshot-directory"
      : "backup-snapshot-interval";
    const warning = joinExplanations([explain("backup-no-snapshot"), explain(advice)]);
    return { backupId, ...encodeWarnings(hasCluster ? warnings : [warning, ...warnings]) };
  });
}

/**
 * Replaces a volume's contents with a backup. The current contents stay until the whole backup is
 * on disk. After a failure, call `cleanUpRestore` before the hold is released.
 */
export function restoreVolume(
  context: JobContext,
  { volume, job, clusterId, recoveryEpoch, notBefore = 0, requiredMounts }: BackupGrant,
  lease: JobLease,
): Promise<BackupResult> {
  const { repository, volumes } = context;
  const { signal } = lease;
  const localName = getVolumeLocalName(volume);
  const checkExists = async (): Promise<boolean> => {
    // The tasks would wait on another disk, so the hook would run only once the first one returns,
    // and replace its newer data.
    const problem = requiredMounts?.length
      ? await context.findMissingData(volume, signal, requiredMounts)
      : undefined;
    if (findPart(problem?.explanation, "mount-missing", "mount-replaced", "mount-unknown"))
      throw problem;
    const exists = (await volumes.getLabels(localName)) !== undefined;
    const missing = exists ? await context.findMissingData(volume, signal) : undefined;
    // Files in the mount point of a missing disk may be data that an operator has moved there.
    if (exists && job.replaces !== true && !findPart(missing?.explanation, "directory-replaced"))
      throw new KvorumError("conflict", "the volume exists; to replace its data, use --force");
    return exists;
  };
  return runInTurn(context, "restore", lease, async () => {
    const exists = await checkExists();
    const hasData = exists && !(await context.findMissingData(volume, signal));
    const onIncomplete = (problem: string): void => {
      if (job.backupId === undefined)
        throw new KvorumError(
          "corrupt",
          `the newest backup is unknown, so choose one with --backup: ${problem}`,
        );
    };
    const all = await lease.watchQuery(repository.list(signal, { onIncomplete }));
    const cluster = { clusterId, recoveryEpoch };
    // Prefer this cluster's backups for missing data. A forced restore may be a migration.
    const stored = hasData || job.backupId ? all : omitOtherClusters(all, cluster);
    const { backup: newest, alternatives } = chooseBackup(stored, volume, job.backupId);
    const { companions = [] } = await lease.renew({ listsCompanions: true });
    const backup = job.backupId ? newest : chooseMatchingBackup(stored, newest, companions);
    // The newest backup has the data that a volume has lost. But a user who replaces existing data,
    // or takes another volume's, may well want the data from before it started over.
    if (alternatives.length > 0 && (hasData || backup.volumeId !== volume.id))
      throw new KvorumError(
        "conflict",
        `the volume may have started over, or others had its name; choose with --backup: ${describeBackups([backup, ...alternatives])}`,
      );
    const origin = `${backup.node}, ${formatGoJsonTime(backup.time)}`;
    if (job.needsOwnBackup === true && backup.volumeId !== volume.id)
      throw new KvorumError(
        "not-found",
        `the volume has no backup of its own; to use that of another volume that had its name (${origin}), run: kvorum volume restore --backup ${backup.id.slice(0, 8)} ${formatVolumeReference(volume)}`,
      );
    if (job.allowsEarlierNamespace !== true && isFromOtherNamespace(backup, volume, notBefore))
      throw new KvorumError(
        "conflict",
        "the backup is from another namespace that had this name; an operator can use it with --earlier-namespace",
      );
    const isDirectory = volume.spec.HostPath !== undefined;
    await volumes.prepare();
    if (exists) await checkRoom(context, localName, backup, signal);
    // Hold first, because waiting tasks start as soon as the engine has the volume.
    await stopUsers(context, localName, lease);
    if (!(await checkExists())) {
      // A directory is never deleted, so a failure leaves an empty one.
      if (isDirectory) await lease.renew({ marksUnusable: true });
      const labels = { ...buildEngineVolumeLabels(volume), [LABEL_RESTORE]: job.id };
      await volumes.create(localName, labels, volume.spec.Driver);
    }
    const staging = { id: job.id, keepsSetuid: true, signal };
    const archive = lease.watchTransfer(repository.read(backup, signal));
    const staged = await volumes.stageArchive(localName, archive, staging);
    const recovery = planRecovery(backup, volume, staged.isConsistent);
    const isOldDump = hasUnknownConsistency(backup) && volume.spec.Labels[BACKUP_LABELS.hook];
    const isDoubtful = isOldDump && !recovery;
    await lease.beginCommit((recovery ?? volume.backup?.recovery) !== undefined);
    await volumes.run(localName, { kind: "commit", id: job.id }, signal);
    const warnings = [
      ...(isDoubtful ? [quote(`Check the data, because ${UNKNOWN_CONSISTENCY}.`)] : []),
      ...(job.backupId ? [] : listClusterWarnings(all, backup, cluster).map(quote)),
      ...(job.backupId ? [] : listSuccessorWarnings(stored, volume, notBefore)),
      ...listSetWarnings(stored, { backup, newest }, companions).map(quote),
      ...staged.warnings.map(quote),
    ];
    const finish = (...first: Explanation[]): BackupResult => ({
      backupId: backup.id,
      ...(recovery && { recovery }),
      ...encodeWarnings([...first, ...warnings]),
    });
    if (alternatives.length > 0)
      return finish(explain("backup-started-over", { text: describeBackups(alternatives) }));
    if (job.backupId !== undefined) {
      if (backup.volumeId !== volume.id && backup.name !== getVolumeDisplayName(volume))
        return finish(quote(`This backup is of another volume, ${backup.name} (${origin}).`));
      return finish();
    }
    if (backup.volumeId !== volume.id)
      return finish(explain("backup-other-volume", { text: origin }));
    const earlier = findPredecessorBackup(stored, volume, notBefore);
    const capturedAt = formatGoJsonTime(backup.capturedAt ?? backup.time);
    const age = explain("backup-age", { text: `${backup.node}, ${capturedAt}` });
    if (earlier === undefined) return finish(age);
    return finish(explain("backup-earlier-volume", { text: describeBackups([earlier]) }), age);
  });
}

/**
 * Leaves a volume with either its earlier contents or the whole backup. Removes a volume that the
 * restore created and did not fill, so that no task starts on it.
 */
export async function cleanUpRestore(
  { volumes }: Pick<JobContext, "volumes">,
  volume: VolumeRow,
  jobId: string,
  signal: AbortSignal,
): Promise<void> {
  const localName = getVolumeLocalName(volume);
  const labels = await volumes.getLabels(localName);
  if (labels === undefined) return;
  await volumes.removeWorkers(localName);
  let isEmpty = false;
  await volumes.run(localName, { kind: "discard" }, signal, (progress) => {
    isEmpty ||= progress.isEmpty === true;
  });
  if (isEmpty && labels[LABEL_RESTORE] === jobId) await volumes.remove(localName);
}

async function requireData(
  context: JobContext,
  { volume, requiredMounts }: BackupGrant,
  signal: AbortSignal,
): Promise<void> {
  const error = await context.findMissingData(volume, signal, requiredMounts);
  if (error !== undefined) throw error;
}

/** Applies `checkEmptyBackup` before a hook writes to the volume, which would then not be empty. */
async function checkBeforeHook(
  context: JobContext,
  volume: VolumeRow,
  lease: JobLease,
): Promise<Explanation[]> {
  await context.volumes.prepare();
  const { totalBytes } = await identifyData(context, getVolumeLocalName(volume), lease);
  if (totalBytes !== 0) return [];
  return checkEmptyBackup(await lease.watchQuery(context.repository.list(lease.signal)), volume);
}

/** Warns if the volume's directory is new since its backups, as after a disk was replaced. */
function listReplacementWarnings(
  stored: readonly StoredBackup[],
  volume: VolumeRow,
  dataId: string | undefined,
): Explanation[] {
  const own = stored.filter(({ volumeId }) => volumeId === volume.id);
  const last = own.at(-1);
  if (dataId === undefined || last?.dataId === undefined || !last.bytes) return [];
  if (own.some((backup) => backup.dataId === dataId)) return [];
  const change = `the volume's data was replaced since backup ${describeBackups([last])}`;
  return [quote(`${change}, so it may have started empty; that backup is kept`)];
}

/** Throws if an empty volume's last backup has data, or warns if the volume has started over. */
function checkEmptyBackup(stored: readonly StoredBackup[], volume: VolumeRow): Explanation[] {
  const name = getVolumeDisplayName(volume);
  const subject = { volumeId: volume.id, name, tenant: getVolumeTenant(volume) };
  const related = listVolumeBackups(stored, subject);
  const last = related.findLast(({ volumeId }) => volumeId === volume.id) ?? related.at(-1);
  if (!last?.bytes) return [];
  const problem = `the volume is empty, but backup ${describeBackups([last])} has data`;
  if (volume.backup?.savedAt === undefined) return [quote(problem)];
  const command = `kvorum volume adopt --node ${volume.binding?.hostname} ${quoteShellWord(name)}`;
  throw new KvorumError("conflict", `${problem}; restore it, or to accept that, run: ${command}`);
}

/** Rejects unless a backup fits beside the volume's current contents. */
async function checkRoom(
  { volumes, nodeName: node }: JobContext,
  localName: string,
  { bytes = 0 }: StoredBackup,
  signal: AbortSignal,
): Promise<void> {
  let spareBytes = Number.POSITIVE_INFINITY;
  await volumes.run(localName, { kind: "measure" }, signal, (progress) => {
    spareBytes = progress.spareBytes ?? spareBytes;
  });
  if (bytes <= spareBytes) return;
  const sizes = { size: formatMebibytes(bytes), spare: formatMebibytes(spareBytes) };
  throw new ExplainedError("disk", explain("disk-too-small", { node, ...sizes }));
}

/** Returns a volume's size and, if it can store one, its data ID. */
async function identifyData(
  { volumes }: JobContext,
  localName: string,
  { jobId, signal }: JobLease,
): Promise<WorkerProgress> {
  let result: WorkerProgress = {};
  await volumes.run(localName, { kind: "identify", newId: jobId }, signal, (progress) => {
    result = { ...result, ...progress };
  });
  return result;
}

/** Runs a job after the earlier ones of its kind, and reports the wait. */
async function runInTurn(
  { queues, nodeName }: JobContext,
  kind: BackupJob["kind"],
  lease: JobLease,
  work: () => Promise<BackupResult>,
): Promise<BackupResult> {
  if (queues[kind].isBusy) await lease.reportWait(`another ${kind} on node ${nodeName}`);
  return queues[kind].run(async () => {
    await lease.reportWait("");
    return work();
  });
}

/** Compares the UIDs of the namespaces, or for a backup without one, the times. */
function isFromOtherNamespace(backup: StoredBackup, volume: VolumeRow, notBefore: number): boolean {
  if (backup.volumeId === volume.id || getVolumeTenant(volume) === "") return false;
  if (!backup.namespaceUid) return backup.time < notBefore;
  return backup.namespaceUid !== getVolumeNamespaceUid(volume);
}

/**
 * Returns the backup with an ID, or else the volume's newest. The alternatives are the newest
 * backups of its other series, the latest first.
 */
function chooseBackup(
  stored: readonly StoredBackup[],
  volume: VolumeRow,
  id: string | undefined,
): { readonly backup: StoredBackup; readonly alternatives: readonly StoredBackup[] } {
  const tenant = getVolumeTenant(volume);
  // Access to a claim gives access only to the backups of its namespace.
  const allowed = stored.filter(
    (backup) => backup.kind === "volume" && (tenant === "" || backup.tenant === tenant),
  );
  if (id !== undefined) return { backup: findBackup(allowed, id), alternatives: [] };
  const name = getVolumeDisplayName(volume);
  const related = listVolumeBackups(allowed, { volumeId: volume.id, name, tenant });
  const own = related.filter(({ volumeId }) => volumeId === volume.id);
  const candidates = own.length > 0 ? own : related;
  const newest = candidates.at(-1);
  if (newest === undefined) throw new ExplainedError("not-found", explain("backup-absent"));
  const newestOfSeries = new Map(candidates.map((backup) => [backup.series, backup]));
  newestOfSeries.delete(newest.series);
  const alternatives = [...newestOfSeries.values()].sort((a, b) => b.time - a.time);
  return { backup: newest, alternatives };
}

/** Returns the newest backup of a volume of the same name whose backups ended before this one. */
function findPredecessorBackup(
  stored: readonly StoredBackup[],
  volume: VolumeRow,
  notBefore: number,
): StoredBackup | undefined {
  const name = getVolumeDisplayName(volume);
  const tenant = getVolumeTenant(volume);
  const newest = listVolumeBackups(stored, { volumeId: volume.id, name, tenant }).findLast(
    (backup) => backup.volumeId !== volume.id && !isFromOtherNamespace(backup, volume, notBefore),
  );
  return newest !== undefined && newest.time < volume.createdAt ? newest : undefined;
}

/**
 * Warns of a volume of the same name whose backups began after this one's ended, as when a snapshot
 * predates the volume's replacement.
 */
function listSuccessorWarnings(
  stored: readonly StoredBackup[],
  volume: VolumeRow,
  notBefore: number,
): readonly Explanation[] {
  const name = getVolumeDisplayName(volume);
  const tenant = getVolumeTenant(volume);
  const related = listVolumeBackups(stored, { volumeId: volume.id, name, tenant });
  const own = related.findLast(({ volumeId }) => volumeId === volume.id);
  if (own === undefined) return [];
  const earlierIds = new Set(
    related.filter(({ time }) => time <= own.time).map(({ volumeId }) => volumeId),
  );
  const later = related.findLast(
    (backup) =>
      !earlierIds.has(backup.volumeId) &&
      !isFromOtherNamespace(backup, volume, notBefore) &&
      // The replicas of a service have volumes of the same name on other nodes.
      (volume.service === undefined || backup.node === own.node),
  );
  if (later === undefined) return [];
  return [explain("backup-later-volume", { text: describeBackups([later]) })];
}

function describeBackups(backups: readonly StoredBackup[]): string {
  return backups
    .slice(0, MAX_SUGGESTED_BACKUPS)
    .map((one) => `${one.id.slice(0, 8)} (${one.node}, ${formatGoJsonTime(one.time)})`)
    .join(", ");
}

/** Stops a volume's tasks, and returns the set of its backup. A stop that continues keeps its set. */
async function stopForBackup(
  context: JobContext,
  volume: VolumeRow,
  lease: JobLease,
): Promise<string> {
  const { latestSets } = context;
  const { isQuiet, companions = [] } = await lease.renew({ listsCompanions: true });
  // The previous backup may not have passed on its hold yet.
  const isStopped = isQuiet || companions.some(({ isHeld }) => isHeld);
  const set = (isStopped ? latestSets.get(volume.id) : undefined) ?? lease.jobId;
  await stopUsers(context, getVolumeLocalName(volume), lease);
  for (const id of [volume.id, ...companions.map(({ volumeId }) => volumeId)])
    latestSets.set(id, set);
  return set;
}

async function stopUsers(context: JobContext, localName: string, lease: JobLease): Promise<void> {
  await lease.stopTasks();
  const user = await context.volumes.findRunningUser(localName);
  if (user === undefined) return;
  const cause = explain("volume-used-by", { name: user });
  throw new ExplainedError("conflict", joinExplanations([cause, explain("stop-it-first")]));
}
