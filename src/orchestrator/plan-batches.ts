import { estimateSize } from "../lib/util/estimate-size.ts";
import type { WorkloadChange } from "../model/workload/index.ts";
import type { WorkloadStateView } from "../server/state/index.ts";
import { MAX_ENTRY_CHANGES, MAX_ENTRY_SPEC_BYTES } from "./limits.ts";
import { isTaskLive, isTaskTerminal, shouldTaskRun } from "./plan/index.ts";

type TaskWrite = Extract<WorkloadChange, { readonly table: "tasks"; readonly put: unknown }>;

/** The changes for one log entry. */
export interface PlanBatch {
  readonly changes: readonly WorkloadChange[];
  readonly isAtomic: boolean;
}

/**
 * Splits a plan into log entries that a server can encode or apply without a stall. A batch that
 * binds volumes is atomic, so that a task is never assigned without its volume bindings.
 */
export function splitPlan(changes: readonly WorkloadChange[]): readonly PlanBatch[] {
  const chunks = splitBySize(changes);
  if (!changes.some(({ table }) => table === "volumes"))
    return chunks.map((chunk) => ({ changes: chunk, isAtomic: false }));
  if (chunks.length === 1) return [{ changes, isAtomic: true }];
  const filledSlots = new Set(changes.filter(addsTask).filter(isPartOfBinding).map(getSlotId));
  // The atomic batch is written first, so it also contains the stops that its new tasks depend on.
  const isInAtomicBatch = (change: WorkloadChange): boolean =>
    isPartOfBinding(change) || (isStop(change) && filledSlots.has(getSlotId(change)));
  const others = splitPlan(changes.filter((change) => !isInAtomicBatch(change)));
  return [{ changes: changes.filter(isInAtomicBatch), isAtomic: true }, ...others];
}

/**
 * Moves the replacements of stopped tasks to a batch of their own, if they may start at once or count
 * toward a surge limit. A stop can conflict with the task's report, and its replacement must then be
 * dropped. Any other replacement waits for its slot, and an ended task sends no more reports.
 */
export function deferReplacements(batch: PlanBatch, view: WorkloadStateView): readonly PlanBatch[] {
  const startingSlots = new Set(batch.changes.filter(addsStartingTask).map(getSlotId));
  const stops = batch.changes.filter(isStop).filter((change) => {
    if (hasSurgeLimit(view, change.put.serviceId)) return true;
    return !isTaskTerminal(change.put) && startingSlots.has(getSlotId(change));
  });
  const { added, others } = separateNewTasks(batch.changes, stops, view);
  if (batch.isAtomic || added.length === 0) return [batch];
  return [others, added].map((changes) => ({ changes, isAtomic: false }));
}

/**
 * Separates the new tasks that depend on a `related` change. A new task depends on the changes in
 * its slot. A surge limit applies to the whole service, so a new task in an occupied slot also
 * depends on the writes that stop the service's other tasks.
 */
export function separateNewTasks(
  changes: readonly WorkloadChange[],
  related: readonly WorkloadChange[],
  view: WorkloadStateView,
): Readonly<Record<"added" | "others", readonly WorkloadChange[]>> {
  if (related.length === 0 || !changes.some(addsTask)) return { added: [], others: changes };
  const slots = new Set(related.map(getSlotId));
  const liveStops = related.filter(isStop).filter(({ put }) => !isTaskTerminal(put));
  for (const serviceId of new Set(liveStops.map(({ put }) => put.serviceId))) {
    if (!hasSurgeLimit(view, serviceId)) continue;
    for (const task of view.tasksOfService(serviceId).filter(isTaskLive))
      slots.add(formatSlotId(task));
  }
  const isAdded = (change: WorkloadChange): boolean =>
    addsTask(change) && slots.has(getSlotId(change));
  return { added: changes.filter(isAdded), others: changes.filter((change) => !isAdded(change)) };
}

function hasSurgeLimit(view: WorkloadStateView, serviceId: string): boolean {
  return view.services.get(serviceId)?.spec.UpdateConfig?.Budget !== undefined;
}

/** Returns the changes that stop a task which is still wanted in `view`. */
export function listMissedStops(
  changes: readonly WorkloadChange[],
  view: WorkloadStateView,
): readonly WorkloadChange[] {
  return changes.filter(isStop).filter((change) => {
    const stored = view.tasks.get(change.put.id);
    return stored !== undefined && shouldTaskRun(stored);
  });
}

function isTaskWrite(change: WorkloadChange): change is TaskWrite {
  return change.table === "tasks" && "put" in change;
}

/** Reports whether a change writes a task with the desired state `shutdown` or `remove`. */
function isStop(change: WorkloadChange): change is TaskWrite {
  return isTaskWrite(change) && !shouldTaskRun(change.put);
}

function addsTask(change: WorkloadChange): change is TaskWrite {
  return isTaskWrite(change) && change.seen === 0;
}

function addsStartingTask(change: WorkloadChange): boolean {
  return addsTask(change) && change.put.desiredState === "running";
}

function getSlotId(change: WorkloadChange): string | undefined {
  return isTaskWrite(change) ? formatSlotId(change.put) : undefined;
}

function formatSlotId({ serviceId, slot, nodeId }: TaskWrite["put"]): string {
  return `${serviceId}.${slot || nodeId}`;
}

/** Returns the changes of the services that can be written without the plan's volume bindings. */
export function omitServicesWithBindings(
  changes: readonly WorkloadChange[],
): readonly WorkloadChange[] {
  const getServiceId = (change: WorkloadChange): string | undefined => {
    if (!("put" in change)) return undefined;
    return change.table === "tasks" ? change.put.serviceId : change.put.id;
  };
  const bound = new Set(
    changes.filter(isPartOfBinding).flatMap((each) => getServiceId(each) ?? []),
  );
  return changes.filter(
    (change) => !isPartOfBinding(change) && !bound.has(getServiceId(change) ?? ""),
  );
}

function isPartOfBinding(change: WorkloadChange): boolean {
  if (change.table !== "tasks") return change.table === "volumes";
  return (
    "put" in change && change.put.volumes !== undefined && change.put.desiredState !== "remove"
  );
}

function splitBySize(changes: readonly WorkloadChange[]): readonly (readonly WorkloadChange[])[] {
  const chunks: WorkloadChange[][] = [];
  /** The tasks of a service share one spec in memory, but the log stores a copy with each. */
  const specBytes = new Map<object, number>();
  let bytes = 0;
  for (const change of changes) {
    const chunk = chunks.at(-1);
    if (chunk === undefined || chunk.length >= MAX_ENTRY_CHANGES || bytes >= MAX_ENTRY_SPEC_BYTES) {
      chunks.push([change]);
      bytes = 0;
    } else chunk.push(change);
    if (change.table !== "tasks" || !("put" in change)) continue;
    const { spec } = change.put;
    const size = specBytes.get(spec) ?? estimateSize(spec);
    specBytes.set(spec, size);
    bytes += size;
  }
  return chunks;
}
