// Takes a volume from restored files to usable data, through its restore hook or the operator.
import {
  BACKUP_LABELS,
  buildSlotVolumeSpec,
  type ControlRequest,
  formatVolumeReference,
  generateSwarmId,
  getContainerName,
  getVolumeLocalName,
  listSlotStorage,
  type RecoveryStep,
  type TaskRow,
  type VolumeRecovery,
  type VolumeRow,
  withRecovery,
} from "../../../../model/workload/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { MAX_BACKUP_MESSAGE_LENGTH } from "../limits.ts";
import type { Transaction } from "../transaction.ts";
import { listBoundSlots, listVolumeServices, listVolumeTasks } from "../volumes/references.ts";
import { findHookRefusal, isHookCandidate, listMountingContainers } from "./hooks.ts";
import { checkHasNoJob, requireVolume } from "./requests.ts";

const WAIT: RecoveryStep = { kind: "wait" };

export function beginRecovery(
  tx: Transaction,
  { nodeId, volumeId, taskId, container, canRunHook }: ControlRequest<"Backup.BeginRecovery">,
): RecoveryStep {
  const { view } = tx;
  const row = requireVolume(view, volumeId);
  const task = view.tasks.get(taskId);
  if (task?.nodeId !== nodeId || task.desiredState !== "running") return WAIT;
  if (row.binding?.nodeId !== nodeId) return WAIT;
  if (!listVolumeTasks(view, row).some(({ id }) => id === taskId)) return { kind: "start" };
  const { id = "", hook: recorded, dataId, isAdopted } = row.backup?.recovery ?? {};
  if (recorded === undefined || row.hold !== undefined) return WAIT;
  const name = container ?? getContainerName(task.spec.ContainerSpec ?? {});
  const mounting = listMountingContainers(task, row);
  if (!mounting.includes(name)) return { kind: "start" };
  if (!canRunHook || name !== mounting[0] || !isChosenForHook(tx, task, row)) return WAIT;
  // Editing the label withdraws the approval of the recorded hook, and approves its successor.
  const isRefused = findHookRefusal(view, task, BACKUP_LABELS.restore, recorded) !== undefined;
  const hook = isRefused ? (findCurrentHook(tx, row) ?? recorded) : recorded;
  const error = findHookRefusal(view, task, BACKUP_LABELS.restore, hook);
  // The write also keeps a deposed leader from ordering a hook that has already run.
  const restore = { id, ...(dataId && { dataId }) };
  const attempt = { taskId, at: tx.now };
  putRecovery(
    tx,
    row,
    error ? { ...restore, error } : { ...restore, hook, attempt, ...(isAdopted && { isAdopted }) },
  );
  return error ? WAIT : { kind: "hook", ...restore, hook };
}

/** If several services mount a volume, a container label can say which has the hook's programs. */
function isChosenForHook({ view }: Transaction, task: TaskRow, row: VolumeRow): boolean {
  const labeled = listVolumeServices(view, row).filter(
    ({ spec }) => spec.TaskTemplate.ContainerSpec?.Labels?.[BACKUP_LABELS.restore],
  );
  const isChosen = labeled.length === 0 || labeled.some(({ id }) => id === task.serviceId);
  return isChosen && isHookCandidate(view, task, row);
}

export function finishRecovery(
  tx: Transaction,
  { nodeId, volumeId, id, failure, hasOtherData }: ControlRequest<"Backup.FinishRecovery">,
): void {
  const row = tx.view.volumes.get(volumeId);
  const recovery = row?.backup?.recovery;
  if (row?.binding?.nodeId !== nodeId || recovery?.id !== id || recovery.hook === undefined) return;
  const { dataId } = recovery;
  // An adoption has accepted the files that are in place of the restored ones.
  if (failure === undefined || (hasOtherData && recovery.isAdopted))
    return putRecovery(tx, row, undefined);
  const error = hasOtherData
    ? "its files are not those that were restored, so its restore hook has not run"
    : `its restore hook failed: ${failure.slice(-MAX_BACKUP_MESSAGE_LENGTH)}`;
  putRecovery(tx, row, { id, error, ...(dataId && { dataId }) });
}

export function confirmRestore(
  tx: Transaction,
  { volumeId, runsHook }: ControlRequest<"Backup.Confirm">,
): void {
  const row = requireVolume(tx.view, volumeId);
  const subject = `volume ${formatVolumeReference(row)}`;
  checkHasNoJob(row, tx.now);
  if (row.backup?.recovery === undefined)
    throw createPreconditionError(`${subject} has no restore to confirm`);
  if (!runsHook) return putRecovery(tx, row, undefined);
  const hook = findCurrentHook(tx, row);
  if (!hook) throw createPreconditionError(`${subject} has no label ${BACKUP_LABELS.restore}`);
  const { dataId } = row.backup.recovery;
  const id = generateSwarmId(tx.context.platform.random);
  putRecovery(tx, row, { id, hook, ...(dataId && { dataId }) });
}

/** The labels of a mount reach its row only once a task has started, so services come first. */
function findCurrentHook({ view }: Transaction, row: VolumeRow): string | undefined {
  const services = row.service === undefined ? [] : listVolumeServices(view, row);
  const declared = services.flatMap((service) =>
    listBoundSlots(view, service, row)
      .flatMap((slot) => listSlotStorage(service, { slot, spec: service.spec.TaskTemplate }))
      .filter(({ localName }) => localName === getVolumeLocalName(row))
      .map((storage) => buildSlotVolumeSpec(row.id, storage, service.spec)),
  );
  return [...declared, row.spec].map(({ Labels }) => Labels[BACKUP_LABELS.restore]).find(Boolean);
}

export function putRecovery(
  tx: Transaction,
  row: VolumeRow,
  recovery: VolumeRecovery | undefined,
): void {
  tx.put("volumes", omitStoreMetadata(withRecovery(row, recovery)));
}
