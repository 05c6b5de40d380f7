import { encodeMessage, explain } from "../../../../model/index.ts";
import {
  ControlError,
  type ControlRequest,
  isTaskNodeUnreachable,
  listPersistentVolumes,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeBinding,
  type VolumeReleaseResponse,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import {
  bindSlots,
  findLastNode,
  groupBySlot,
  isRunning,
  isUpdating,
  listKnownSlots,
  needsScheduling,
  omitStoreMetadata,
  shouldTaskRun,
  usesVolumes,
} from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { checkOwner } from "../ownership.ts";
import { findByName, findNode, findService, listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { detachVolume, rebindVolumes } from "../volumes/rebind.ts";
import { checkVolumeIsIdle } from "../volumes/references.ts";
import { releaseRecordedSlots } from "../volumes/slots.ts";

const NO_NODE = { nodeId: "", agentId: "", hostname: "" } as const;

/**
 * Unbinds a service's slots from the nodes that hold their local volumes. If the request names a
 * node to which the operator has copied the data, the slots are bound to that node instead.
 */
export function releaseSlotVolumeBindings(
  tx: Transaction,
  request: ControlRequest<"Service.Release">,
): VolumeReleaseResponse {
  const { view } = tx;
  const service = findService(view, request.target);
  checkOwner("service", service.spec);
  const { Name, Mode, TaskTemplate: spec } = service.spec;
  const isGlobal = Mode.Global !== undefined || Mode.GlobalJob !== undefined;
  if (isGlobal || !usesVolumes(service, { slot: 1, spec })) {
    throw createPreconditionError(`service ${Name} has no slots that are bound to nodes`);
  }
  const target = request.node === undefined ? undefined : findNode(view, request.node);
  const slots = groupBySlot(view.tasksOfService(service.id));
  const knownSlots = new Set(listKnownSlots(service));
  const numbers: number[] = [];
  const volumes = new Map<string, VolumeRow>();
  const released: VolumeReleaseResponse["released"][number][] = [];
  for (const number of selectSlots(tx, request.slot, service, slots)) {
    const slot = slots.get(number) ?? [];
    const declared = listPersistentVolumes({ slot: number, spec }).flatMap(
      ({ volumeName }) => findByName(view, "volume", volumeName) ?? [],
    );
    const from =
      declared.find(({ binding }) => binding !== undefined)?.binding ??
      findLastNode(service, number, slot, (id) => view.nodes.get(id));
    // An unbound slot can be waiting for data that the planner has found.
    const isWaiting = slot.some(needsScheduling) && !knownSlots.has(number);
    if (from === undefined && target === undefined && !isWaiting) continue;
    for (const row of declared) volumes.set(row.id, row);
    numbers.push(number);
    released.push({
      slot: `${Name}.${number}`,
      from: from?.hostname ?? "",
      to: describeDestination(target).hostname,
    });
  }
  if (released.length === 0) throw nothingToRelease(request.slot, Name);
  const binding = { ...describeDestination(target), index: view.index };
  tx.put("services", omitStoreMetadata(bindSlots(service, numbers, binding)));
  releaseDeclaredVolumes(tx, [...volumes.values()], target);
  // This comes after the release of the volumes, which would overwrite the stopped tasks.
  for (const number of numbers) stopSlot(tx, service, slots.get(number) ?? []);
  // An earlier revision may mount volumes that the service neither owns nor mounts now.
  releaseRecordedSlots(tx, service, (slot) => numbers.includes(slot), listRows(tx.view.volumes));
  return { released };
}

/** Stops a slot's tasks, so that the planner creates one that is not bound to the old node. */
function stopSlot(tx: Transaction, service: ServiceRow, slot: readonly TaskRow[]): void {
  const reason = {
    kind: "stopped",
    at: tx.now,
    index: tx.view.index,
    by: "user",
    ...encodeMessage(explain("slot-released")),
  } as const;
  const wanted = slot.filter((one) => shouldTaskRun(one) && one.status.state !== "complete");
  for (const task of wanted) {
    // If a running rollout has reached the slot, only its latest revision needs to start again.
    const isSuperseded =
      isUpdating(service) && wanted.some((other) => other.specIndex > task.specIndex);
    const stopped = { ...omitStoreMetadata(task), desiredState: "shutdown", reason } as const;
    tx.put("tasks", isSuperseded ? { ...stopped, holdsSlot: false } : stopped);
  }
}

/** Releases a project's volumes along with the slots, because they pin the same tasks. */
function releaseDeclaredVolumes(
  tx: Transaction,
  rows: readonly VolumeRow[],
  node: NodeRow | undefined,
): void {
  if (rows.length === 0) return;
  for (const row of rows) checkVolumeIsIdle(row, tx.now);
  const moving = rows.filter(({ binding }) => binding?.nodeId !== node?.id);
  if (node !== undefined) rebindVolumes(tx, moving, node);
  else for (const row of moving) tx.put("volumes", detachVolume(tx, row));
}

function describeDestination(node: NodeRow | undefined): Omit<VolumeBinding, "index"> {
  return node === undefined ? NO_NODE : toVolumeNodeRef(node.id, node);
}

/** Returns the slot numbers to release. Rejects a slot whose task is running normally. */
function selectSlots(
  { view }: Transaction,
  number: number | undefined,
  service: ServiceRow,
  slots: ReadonlyMap<number | string, readonly TaskRow[]>,
): readonly number[] {
  const isBlocked = (slot: readonly TaskRow[]): boolean =>
    slot.some(
      (task) =>
        needsScheduling(task) ||
        (shouldTaskRun(task) &&
          task.status.state !== "complete" &&
          isTaskNodeUnreachable(task, view.nodes.get(task.nodeId))),
    );
  if (number === undefined)
    return [...slots]
      .flatMap(([key, slot]) => (typeof key === "number" && isBlocked(slot) ? [key] : []))
      .sort((a, b) => a - b);
  const slot = slots.get(number) ?? [];
  const name = `${service.spec.Name}.${number}`;
  const replicas = service.spec.Mode.Replicated?.Replicas ?? 0;
  const isWanted = number >= 1 && number <= replicas;
  if (slot.length === 0 && !isWanted && !listKnownSlots(service).includes(number))
    throw new ControlError("slot-not-found", `slot ${name} not found`);
  if (!isBlocked(slot) && slot.some((task) => shouldTaskRun(task) && isRunning(task))) {
    throw createPreconditionError(
      `${name} is running with its volumes; drain its node or scale the service down before you release it`,
    );
  }
  return [number];
}

function nothingToRelease(slot: number | undefined, name: string): Error {
  const message =
    slot === undefined
      ? `no slot of service ${name} is waiting for its node; specify a slot, such as ${name}.1`
      : `${name}.${slot} is not bound to a node`;
  return createPreconditionError(message);
}
