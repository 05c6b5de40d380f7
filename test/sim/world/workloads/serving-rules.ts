// The two guarantees of workloads: prepare, then stop; and traffic follows the container.
import { RPC_TIMEOUT_MS } from "../../../../src/model/index.ts";
import {
  hasTaskContainerExited,
  isTaskServing,
  type ServiceSpec,
  type TaskRow,
} from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  hasLeftCluster,
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { VersionedRoutingTable } from "../../../../src/workloads/orchestrator/routing/routing-table.ts";
import { defineCases, defineExemption } from "../cases.ts";
import {
  acceptsTask,
  canStay,
  describeTask,
  isServing,
  listRows,
  listSlot,
  type Violations,
} from "./rows.ts";
import { listWrites, type StoreHistory, type StoreStep } from "./store-history.ts";

const countStop = defineCases("prepare, then stop", ["front-ends"]);
const countBackend = defineCases("traffic follows the container", ["front-ends"]);
const countUnprepared = defineExemption(
  "an unprepared stop of a sidecar, or in a drain that does not wait",
);

/** A drain, update or rollback stops a working task only for a prepared successor. */
export function* checkPreparedStops(
  { before, after }: StoreStep,
  history: StoreHistory,
): Violations {
  for (const { old, row: task } of listWrites(before.tasks, after.tasks)) {
    if (old === undefined || !shouldTaskRun(old) || shouldTaskRun(task)) continue;
    const basis = history.findView(task.reason?.index);
    const spec = basis?.services.get(task.serviceId)?.spec;
    if (basis === undefined || !(spec?.Mode.Replicated || spec?.Mode.Global)) continue;
    const isPlanned = listPreparedCauses(spec).includes(task.reason?.by ?? "");
    if (!isPlanned || !isWorking(basis, old)) continue;
    const hasSuccessor = listSlot(basis, task).some(
      ({ id, status }) => id !== task.id && ["ready", "starting", "running"].includes(status.state),
    );
    // A drain waits neither for Swarm's tasks nor for global ones, also during an update.
    const isEvicted =
      (spec.Owner === undefined || spec.Mode.Global !== undefined) && !canStay(basis, old);
    if (hasSuccessor) countStop();
    else if (isEvicted || task.networkTaskId !== undefined) countUnprepared();
    else yield `${describeTask(task)} was stopped without a prepared successor`;
  }
}

/**
 * A restart stops a working task only if a node accepts its successor. The leader checks that before
 * the nodes fetch their images, so any state since the request may have arrived can justify it.
 */
export class RestartRule {
  /** The states that have been replaced, with the time at which that happened. */
  readonly #past: { readonly view: WorkloadStateView; readonly untilMs: number }[] = [];

  *check({ before, after }: StoreStep, nowMs: number): Violations {
    this.#past.push({ view: before, untilMs: nowMs });
    for (const { old, row: task } of listWrites(before.tasks, after.tasks)) {
      const isRestart = task.isResumable === true && task.reason?.by === "user";
      if (!isRestart || old === undefined || !isWorking(before, old)) continue;
      const basisSinceMs =
        this.#past.findLast(({ view }) => view.index < (task.reason?.index ?? 0))?.untilMs ?? 0;
      const candidates = this.#past.filter(
        ({ untilMs }) => untilMs >= basisSinceMs - RPC_TIMEOUT_MS,
      );
      if (!candidates.some(({ view }) => mayRestart(view, task.id)))
        yield `${describeTask(task)} was restarted although no node accepts its successor`;
    }
  }
}

function mayRestart(view: WorkloadStateView, taskId: string): boolean {
  const task = view.tasks.get(taskId);
  if (task === undefined || !isWorking(view, task)) return true;
  const nodes = listRows(view.nodes).filter(({ id }) => task.slot > 0 || id === task.nodeId);
  return nodes.some((node) => acceptsTask(node, task.spec));
}

function isWorking(view: WorkloadStateView, task: TaskRow): boolean {
  return isServing(view, task) && view.nodes.get(task.nodeId)?.status.state === "ready";
}

/** Lists the causes of a stop that need a prepared successor. Pods follow their update strategy. */
function listPreparedCauses({ Owner }: ServiceSpec): readonly string[] {
  if (Owner?.FrontEnd !== "kubernetes") return ["drain", "update", "rollback"];
  return Owner.Kind === "Deployment" ? ["drain"] : [];
}

/** Checks the routing table that a leader derives from each state. */
export class TrafficRule {
  readonly #table = new VersionedRoutingTable();

  *check(view: WorkloadStateView): Violations {
    this.#table.applyView(view);
    const mayWork = (task: TaskRow): boolean => {
      const node = view.nodes.get(task.nodeId);
      return shouldTaskRun(task) && isTaskServing(task) && !!node && !hasLeftCluster(node);
    };
    for (const entry of this.#table.since(0).services) {
      const own = view.tasksOfService(entry.id);
      if (entry.tasks.length === 0 && own.some(mayWork))
        yield `${entry.name} has lost its last backend`;
      for (const { id } of entry.tasks) {
        countBackend();
        const task = view.tasks.get(id);
        if (task === undefined || isTaskTerminal(task) || hasTaskContainerExited(task))
          yield `${entry.name} sends traffic to ${id}, which has ended`;
        else if (
          !isServing(view, task) &&
          own.some((each) => mayWork(each) && isServing(view, each))
        )
          yield `${describeTask(task)} gets traffic although another task is ready`;
      }
    }
  }
}
