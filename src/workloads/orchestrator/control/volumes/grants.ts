// Decides whether a node may create a volume, and records each volume before its first use.

import { KvorumError } from "../../../../lib/util/errors.ts";
import { labelUpkeep, NEUTRAL_WRITE, SAFE_TO_REPEAT } from "../../../../model/index.ts";
import {
  addVolumeSlot,
  formatVolumeReference,
  generateSwarmId,
  getVolumeDisplayName,
  getVolumeLocalName,
  getVolumeSlot,
  isRequiredAfterUse,
  isSameMachine,
  listSlotStorage,
  type NodeRow,
  noteFoundData,
  pinsSlots,
  type ServiceRow,
  type SlotStorage,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeDataReport,
  type VolumeDirectoryReport,
  type VolumeRequest,
  type VolumeRow,
  type VolumeVerdict,
} from "../../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { buildSlotRecord, omitStoreMetadata, shouldTaskRun } from "../../plan/index.ts";
import { runTransaction, type Transaction } from "../transaction.ts";
import { findVolumeOnNode } from "./references.ts";

/** A record ends with a path, which Linux limits to 4,096 bytes. */
const MAX_DIRECTORY_ID_LENGTH = 4_200;
const GRANTED: VolumeVerdict = { kind: "granted" };

/** A task's mount of one volume or directory. */
interface VolumeUse {
  readonly task: TaskRow;
  readonly service: ServiceRow;
  readonly node: NodeRow;
  readonly localName: string;
  /** Absent for a declared volume, and for a mount that does not pin its task. */
  readonly storage: SlotStorage | undefined;
}

/**
 * Answers a node's request. A grant to create is not stored, so no restore can bring one back, and
 * none is issued once a use is recorded. Rejects with `unavailable` if the task should not run.
 */
export async function judgeVolumeRequest(
  context: OrchestratorContext,
  nodeId: string,
  request: VolumeRequest,
): Promise<VolumeVerdict> {
  return runTransaction(context, SAFE_TO_REPEAT, undefined, (tx): VolumeVerdict => {
    tx.isForClient = false;
    tx.label = ({ seen, table }) => (seen === 0 ? labelUpkeep("workloads", table) : NEUTRAL_WRITE);
    const use = resolveUse(tx.view, nodeId, request);
    // This write fails on a deposed leader, and conflicts with a concurrent stop or restore.
    tx.put("tasks", omitStoreMetadata(use.task));
    const row = findRecord(tx.view, use);
    const name = row ? getVolumeDisplayName(row) : use.localName;
    if (row && !(row.binding && isSameMachine(row.binding, toVolumeNodeRef(nodeId, use.node))))
      return { kind: "elsewhere", name, hostname: row.binding?.hostname ?? "" };
    if (request.action === "use") recordUse(tx, use, row ?? buildRecord(tx, use));
    else if (row?.data === "required")
      return { kind: "missing", name, reference: formatVolumeReference(row) };
    return GRANTED;
  });
}

/** Records a volume's disk, unless the report is outdated. */
export async function recordVolumeDirectory(
  context: OrchestratorContext,
  nodeId: string,
  { volumeId, directoryId }: VolumeDirectoryReport,
): Promise<void> {
  if (directoryId.length > MAX_DIRECTORY_ID_LENGTH)
    throw new KvorumError("bad-request", "the directory ID is too long");
  await runTransaction(context, SAFE_TO_REPEAT, undefined, (tx) => {
    tx.isForClient = false;
    tx.label = () => NEUTRAL_WRITE;
    const row = tx.view.volumes.get(volumeId);
    if (row?.binding?.nodeId !== nodeId || row.data !== "required") return;
    tx.put("volumes", { ...omitStoreMetadata(row), directoryId });
  });
}

/** Records the ID of a volume's data, unless it may have been replaced since the node read it. */
export async function recordVolumeData(
  context: OrchestratorContext,
  nodeId: string,
  { volumeId, acceptedId, dataId }: VolumeDataReport,
): Promise<void> {
  if (dataId.length > MAX_DIRECTORY_ID_LENGTH)
    throw new KvorumError("bad-request", "the data ID is too long");
  await runTransaction(context, SAFE_TO_REPEAT, undefined, (tx) => {
    tx.isForClient = false;
    tx.label = () => NEUTRAL_WRITE;
    const row = tx.view.volumes.get(volumeId);
    if (row?.binding?.nodeId !== nodeId || row.backup?.data?.id !== acceptedId) return;
    tx.put("volumes", omitStoreMetadata(noteFoundData(row, dataId, tx.now)));
  });
}

function resolveUse(
  view: WorkloadStateView,
  nodeId: string,
  { taskId, localName, imagePath }: VolumeRequest,
): VolumeUse {
  const task = view.tasks.get(taskId);
  const service = view.services.get(task?.serviceId ?? "");
  const node = view.nodes.get(nodeId);
  if (task?.nodeId !== nodeId || !shouldTaskRun(task) || !service || !node)
    throw new KvorumError("unavailable", `task ${taskId} should no longer run on this node`);
  // The service may not have learned of its image's volumes yet.
  const known = imagePath === undefined ? service : { ...service, imageVolumes: [imagePath] };
  const storage = listSlotStorage(known, task, node).find((one) => one.localName === localName);
  return { task, service, node, localName, storage };
}

/** Returns the record of the data that a task must mount, on whichever node it is. */
function findRecord(view: WorkloadStateView, use: VolumeUse): VolumeRow | undefined {
  const { task, node, localName, storage } = use;
  const local = findVolumeOnNode(view, localName, node);
  if (storage === undefined) {
    const declared = (task.volumes ?? []).flatMap((one) => view.volumes.get(one.volumeId) ?? []);
    return declared.find((row) => getVolumeLocalName(row) === localName) ?? local;
  }
  const slot = getVolumeSlot(task);
  if (slot === undefined || local?.slots?.includes(slot)) return local;
  const hasSlot = (row: VolumeRow): boolean =>
    row.slots?.includes(slot) === true && pinsSlots(row, view.nodes.get(row.binding?.nodeId ?? ""));
  return view.volumesOfLocalName(localName).find(hasSlot) ?? local;
}

function buildRecord(
  tx: Transaction,
  { service, storage, node }: VolumeUse,
): VolumeRow | undefined {
  if (storage === undefined) return undefined;
  return buildSlotRecord(service, storage, node, {
    id: generateSwarmId(tx.context.platform.random),
    now: tx.now,
    index: tx.view.index,
    isNameTaken: (name) => tx.view.idOf("volumes", name) !== undefined,
  });
}

function recordUse(
  tx: Transaction,
  { task, storage }: VolumeUse,
  row: VolumeRow | undefined,
): void {
  if (row === undefined || !isRequiredAfterUse(row, task)) return;
  const used = storage === undefined ? row : addVolumeSlot(row, getVolumeSlot(task));
  tx.put("volumes", { ...omitStoreMetadata(used), data: "required" });
}
