// Returns the slots of restored services to their data, even if it is newer than the backup.

import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import {
  ENGINE_VOLUME_LABELS,
  formatVolumeSlot,
  getVolumeLocalName,
  hasComposeStorage,
  isEndedState,
  listAdoptedVolumes,
  listSlotStorage,
  listUncoveredTargets,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { REPLAY_RULES } from "../../replay-rules.ts";
import { listRows, putRow, type Restore, type VolumesByName } from "../../restore/context.ts";
import type { Steps } from "../../steps.ts";
import { discardTask } from "./ended-tasks.ts";
import { rebindSlots } from "./legacy-volumes.ts";
import { isOnNode } from "./places.ts";
import { keepSuccessors } from "./successors.ts";

/** Returns the slots to their newer volumes, and resolves conflicts between their tasks. */
export function* mergeServices(restore: Restore): Steps {
  if (restore.newerVolumes.length > 0) yield* followNewerVolumes(restore);
  if (restore.logVersion >= REPLAY_RULES.restoreKeepsSuccessors) yield* keepSuccessors(restore);
  if (restore.logVersion >= REPLAY_RULES.restoreKeepsHistory)
    yield* dropEndedTasksOfDownNodes(restore);
}

/**
 * Discards the restored tasks that have ended or been deleted since the backup, if their node is
 * down. That node cannot report their end again, so a StatefulSet would wait for it instead of
 * running the pod elsewhere. A job's task stays, because its node knows whether it has completed.
 */
function* dropEndedTasksOfDownNodes(restore: Restore): Steps {
  const { current, restored } = restore;
  for (const task of listRows(restored, "tasks")) {
    yield 1;
    const { id, nodeId, status, jobIteration } = task;
    if (isEndedState(status.state) || jobIteration !== undefined) continue;
    if (current.objects.rows.nodes.get(nodeId)?.status.state !== "down") continue;
    const latest = current.objects.rows.tasks.get(id);
    if (latest === undefined || isEndedState(latest.status.state)) discardTask(restore, task);
  }
}

function* followNewerVolumes(restore: Restore): Steps {
  const { restored, knownVolumes: known, newerVolumes } = restore;
  const kept: VolumesByName = new Map();
  const keptByService = new Map<string | undefined, VolumeRow[]>();
  for (const row of newerVolumes) {
    yield 1;
    appendToGroup(kept, getVolumeLocalName(row), row);
    appendToGroup(keptByService, row.service, row);
  }
  const tasks = new Map<string, TaskRow[]>();
  for (const task of restored.objects.rows.tasks.valuesUnder("")) {
    yield 1;
    if (task.nodeId !== "" && task.slot !== 0) appendToGroup(tasks, task.serviceId, task);
  }
  for (const service of restored.objects.rows.services.valuesUnder("")) {
    yield 1;
    let merged = addAnonymousVolumes(service, keptByService.get(service.spec.Name) ?? []);
    const own = tasks.get(service.id) ?? [];
    if (restore.logVersion >= REPLAY_RULES.restoreLeavesBindings)
      yield* dropMisplacedTasks(restore, merged, own, kept);
    else merged = yield* rebindSlots(restore, merged, { tasks: own, known, kept });
    if (merged !== service) putRow(restore, "services", merged);
  }
}

/** Adds the volumes that a service has adopted, or found in its image, since the snapshot. */
function addAnonymousVolumes(service: ServiceRow, rows: readonly VolumeRow[]): ServiceRow {
  const targets = rows.flatMap(({ spec }) => spec.Labels[ENGINE_VOLUME_LABELS.target] ?? []);
  if (targets.length === 0 || !hasComposeStorage(service)) return service;
  const { Name, TaskTemplate } = service.spec;
  const imageVolumes = [
    ...new Set([...(service.imageVolumes ?? []), ...listUncoveredTargets(TaskTemplate, targets)]),
  ];
  const adopted = listAdoptedVolumes(Name, rows);
  const adoptedVolumes = { ...Object.fromEntries(adopted), ...service.adoptedVolumes };
  return {
    ...service,
    ...(imageVolumes.length > 0 && { imageVolumes }),
    ...(adopted.length > 0 && { adoptedVolumes }),
  };
}

/**
 * Discards the unfinished tasks that would start without the data of a kept row, because older
 * agents would not wait for the planner.
 */
function* dropMisplacedTasks(
  restore: Restore,
  service: ServiceRow,
  tasks: readonly TaskRow[],
  kept: VolumesByName,
): Steps {
  const { current, restored, knownVolumes } = restore;
  for (const task of tasks.filter(({ status }) => !isEndedState(status.state))) {
    yield 1;
    const node = restored.objects.rows.nodes.get(task.nodeId);
    const storage = listSlotStorage(service, task, node);
    const listMounted = (rows: VolumesByName): readonly VolumeRow[] =>
      storage.flatMap(({ localName }) => rows.get(localName) ?? []);
    const isLocal = (row: VolumeRow): boolean => isOnNode(row, toVolumeNodeRef(task.nodeId, node));
    if (listMounted(knownVolumes).some(isLocal)) continue;
    const entry = formatVolumeSlot(service.spec.Name, task.slot);
    const rows = listMounted(kept);
    const record = rows.find(({ slots }) => slots?.includes(entry)) ?? rows.find(isLocal);
    if (record === undefined) continue;
    const isAnonymous = storage.some((one) => one.kind === "anonymous" && kept.has(one.localName));
    const hasEnded = isEndedState(
      current.objects.rows.tasks.get(task.id)?.status.state ?? "remove",
    );
    const getsNewVolumes = isAnonymous && task.keepsAnonymousVolumes !== true && hasEnded;
    if (record.binding?.nodeId === task.nodeId && !getsNewVolumes) continue;
    discardTask(restore, task);
    if (!isAnonymous) continue;
    // The planner would adopt the outdated volumes that Docker created for these tasks.
    for (const { id, slot, keepsAnonymousVolumes } of tasks)
      if (slot === task.slot && !keepsAnonymousVolumes) restored.objects.remove("tasks", id);
  }
}
