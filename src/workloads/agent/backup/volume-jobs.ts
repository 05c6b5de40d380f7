import { formatGoJsonTime } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { SerialQueue } from "../../../lib/util/async/serial-queue.ts";
import { formatMebibytes } from "../../../lib/util/byte-size.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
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
  explainReplacedData,
  formatVolumeReference,
  getVolumeDisplayName,
  getVolumeLocalName,
  getVolumeNamespaceUid,
  getVolumeTenant,
  listDefaultBackups,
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
import { type BackupDescription, type BackupRepository, findBackup } from "./repository.ts";
import type { ArchiveProducer } from "./restic.ts";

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
  /** Returns an error if a volume's disk is missing or different. */
  findMissingData(volume: VolumeRow, signal: AbortSignal): Promise<ExplainedError | undefined>;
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
  const { volume, hook, clusterId, arriving = [] } = grant;
  const { repository, volumes } = context;
  const { signal } = lease;
  const localName = getVolumeLocalName(volume);
  const policy = parseBackupPolicy(volume);
  if ((await volumes.getLabels(localName)) === undefined)
    throw new ExplainedError("not-found", explain("backup-no-data", { node: context.nodeName }));
  await requireData(context, grant, signal);
  if (hook !== undefined && "error" in hook) throw new KvorumError("conflict", hook.error);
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
    const found = await identifyData(context, localName, lease);
    const { dataId } = found;
    const accepted = volume.backup?.data?.id ?? dataId;
    const isAccepted = dataId === undefined || dataId === accepted;
    for (const task of arriving) await context.prefetch(task, signal);
    const set = policy.stopsTasks ? await stopForBackup(context, volume, lease) : undefined;
    const description = {
      ...describeBackup(context, grant, found),
      // A series of its own keeps other data from expiring the accepted backups.
      ...(!isAccepted && { origin: "unaccepted" as const, series: `${grant.series}.${dataId}` }),
      ...(set && { set }),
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
    if (!isAccepted) warnings = [explainReplacedData(volume), ...warnings];
    const hasCluster = stored.some((one) => one.kind === "cluster" && one.clusterId === clusterId);
    const advice = repository.isDirectory
      ? "backup-snapshot-directory"
      : "backup-snapshot-interval";
    const warning = joinExplanations([explain("backup-no-snapshot"), explain(advice)]);
    return { backupId, dataId, ...encodeWarnings(hasCluster ? warnings : [warning, ...warnings]) };
  });
}

/**
 * Replaces a volume's contents with a backup. The current contents stay until the whole backup is
 * on disk. After a failure, call `cleanUpRestore` before the hold is released.
 */
export function restoreVolume(
  context: JobContext,
  grant: BackupGrant,
  lease: JobLease,
): Promise<BackupResult> {
  const { volume, job, clusterId, recoveryEpoch, notBefore = 0 } = grant;
  const { repository, volumes } = context;
  const { signal } = lease;
  const localName = getVolumeLocalName(volume);
  const checkExists = async (): Promise<boolean> => {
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
    const known = job.backupId ? all : omitOtherClusters(all, cluster);
    const stored = listDefaultBackups(known, volume);
    const newest = chooseBackup(known, volume, job.backupId);
    // A newer backup from another cluster may be that of a drill, or the source of a migration.
    const rival = hasData ? chooseBackup(all, volume, job.backupId) : newest;
    if (rival !== newest)
      throw new KvorumError(
        "conflict",
        `another cluster or timeline has a newer backup of the volume; choose with --backup: ${describeBackups([newest])} from this one, or ${describeBackups([rival])}`,
      );
    const { companions = [] } = await lease.renew({ listsCompanions: true });
    const backup = job.backupId ? newest : chooseMatchingBackup(stored, newest, companions);
    const origin = `${backup.node}, ${formatGoJsonTime(backup.time)}`;
    if (job.needsOwnBackup === true) checkIsOwnBackup(backup, grant, origin);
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
    const isReplacing = await checkExists();
    if (!isReplacing) {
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
    const saves = isReplacing && job.skipsSave !== true;
    const savedId = saves ? await saveReplacedFiles(context, grant, lease) : undefined;
    await lease.beginCommit((recovery ?? volume.backup?.recovery) !== undefined);
    await volumes.run(
      localName,
      { kind: "commit", id: job.id, marks: recovery !== undefined },
      signal,
    );
    const warnings = [
      ...(isDoubtful ? [quote(`Check the data, because ${UNKNOWN_CONSISTENCY}.`)] : []),
      ...(job.backupId
        ? []
        : listClusterWarnings(listDefaultBackups(all, volume), backup, cluster).map(quote)),
      ...(job.backupId ? [] : listSuccessorWarnings(stored, volume, notBefore)),
      ...(job.backupId ? [] : listUnacceptedWarnings(known, backup)),
      ...listSetWarnings(stored, { backup, newest }, companions).map(quote),
      ...(savedId ? [explain("backup-of-replaced", { text: savedId.slice(0, 8) })] : []),
      ...staged.warnings.map(quote),
    ];
    const finish = (...first: Explanation[]): BackupResult => ({
      backupId: backup.id,
      dataId: staged.dataId,
      ...(recovery && { recovery: { ...recovery, dataId: job.id } }),
      ...encodeWarnings([...first, ...warnings]),
    });
    if (job.backupId !== undefined) return finish();
    if (backup.volumeId !== volume.id)
      return finish(explain("backup-other-volume", { text: origin }));
    const earlier = findPredecessorBackup(stored, volume, notBefore);
    const capturedAt = formatGoJsonTime(backup.capturedAt ?? backup.time);
    const age = explain("backup-age", { text: `${backup.node}, ${capturedAt}` });
    if (earlier === undefined) return finish(age);
    return finish(explain("backup-earlier-volume", { text: describeBackups([earlier]) }), age);
  });
}

/** Throws for another volume's backup, unless it was chosen by its ID and has this volume's name. */
function checkIsOwnBackup(
  backup: StoredBackup,
  { volume, job }: BackupGrant,
  origin: string,
): void {
  if (backup.volumeId === volume.id) return;
  if (job.backupId === undefined)
    throw new KvorumError(
      "not-found",
      `the volume has no backup of its own; to use that of another volume that had its name (${origin}), run: kvorum volume restore --backup ${backup.id.slice(0, 8)} ${formatVolumeReference(volume)}`,
    );
  if (backup.name !== getVolumeDisplayName(volume))
    throw new KvorumError(
      "conflict",
      `the backup is of another volume, ${backup.name} (${origin}); to use it anyway, add --other-volume`,
    );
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
  { volume }: BackupGrant,
  signal: AbortSignal,
): Promise<void> {
  const error = await context.findMissingData(volume, signal);
  if (error !== undefined) throw error;
}

function describeBackup(
  context: JobContext,
  { volume, job, clusterId, recoveryEpoch, series }: BackupGrant,
  { dataId, totalBytes }: WorkerProgress,
): BackupDescription {
  return {
    kind: "volume",
    volumeId: volume.id,
    clusterId,
    series,
    name: getVolumeDisplayName(volume),
    node: context.nodeName,
    tenant: getVolumeTenant(volume),
    namespaceUid: getVolumeNamespaceUid(volume) ?? "",
    retain: parseBackupPolicy(volume).retain ?? context.retain,
    ...(dataId && { dataId }),
    ...(recoveryEpoch && { recoveryEpoch }),
    ...(job.begunAt !== undefined && { capturedAt: job.begunAt }),
    ...(totalBytes !== undefined && { bytes: totalBytes }),
  };
}

/** Saves the files that a restore is about to replace. Returns `undefined` if there are none. */
async function saveReplacedFiles(
  context: JobContext,
  grant: BackupGrant,
  lease: JobLease,
): Promise<string | undefined> {
  const { repository, volumes } = context;
  const { signal } = lease;
  const localName = getVolumeLocalName(grant.volume);
  try {
    const found = await identifyData(context, localName, lease);
    if (found.totalBytes === 0) return undefined;
    // It records no restore hook, which would replace these files with an older dump.
    const description = {
      ...describeBackup(context, grant, found),
      origin: "replaced" as const,
      series: `${grant.series}.replaced`,
      copy: "stopped" as const,
    };
    const produce: ArchiveProducer = async (consume) => {
      await volumes.readArchive(localName, (tar) => consume(lease.watchTransfer(tar)), signal);
    };
    return await repository.save(description, produce, signal);
  } catch (cause) {
    crashOnBug(cause);
    const failure = `cannot save the files that it would replace (${getErrorMessage(cause)})`;
    throw new KvorumError("unavailable", `${failure}; to discard them, add --no-save`, { cause });
  }
}

/** Warns of a newer backup that the restore skipped, because its data ID is not accepted. */
function listUnacceptedWarnings(
  stored: readonly StoredBackup[],
  chosen: StoredBackup,
): readonly Explanation[] {
  const newer = stored.findLast(
    ({ volumeId, origin, dataId, time }) =>
      volumeId === chosen.volumeId &&
      origin === "unaccepted" &&
      dataId !== chosen.dataId &&
      time > chosen.time,
  );
  return newer ? [explain("backup-other-data", { text: describeBackups([newer]) })] : [];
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
  // A restore gives the ID of its job to the new files, so the old ones need another.
  const job = { kind: "identify", newId: `found-${jobId}`, measures: true } as const;
  await volumes.run(localName, job, signal, (progress) => {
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

/** Returns the backup with an ID, or else the newest of the volume's accepted data. */
function chooseBackup(
  stored: readonly StoredBackup[],
  volume: VolumeRow,
  id: string | undefined,
): StoredBackup {
  const tenant = getVolumeTenant(volume);
  // Access to a claim gives access only to the backups of its namespace.
  const allowed = stored.filter(
    (backup) => backup.kind === "volume" && (tenant === "" || backup.tenant === tenant),
  );
  if (id !== undefined) return findBackup(allowed, id);
  const name = getVolumeDisplayName(volume);
  const related = listVolumeBackups(allowed, { volumeId: volume.id, name, tenant });
  if (related.length === 0) throw new ExplainedError("not-found", explain("backup-absent"));
  const defaults = listDefaultBackups(related, volume);
  const byVolume = new Map(defaults.map((backup) => [backup.volumeId, backup]));
  const newest = byVolume.get(volume.id) ?? (byVolume.size === 1 ? defaults.at(-1) : undefined);
  if (newest !== undefined) return newest;
  const [problem, choices] =
    byVolume.size === 0
      ? ["no backup has data that the volume had accepted", related]
      : ["several volumes had its name", [...byVolume.values()]];
  const listed = describeBackups(choices.toSorted((a, b) => b.time - a.time));
  throw new KvorumError("conflict", `${problem}; choose with --backup: ${listed}`);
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
