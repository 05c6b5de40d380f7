// The two guarantees of workloads: prepare, then stop; and traffic follows the container.
import {
  hasTaskContainerExited,
  isTaskServing,
  type ServiceSpec,
  type TaskRow,
} from "../../../../src/model/workload/index.ts";
import {
  hasLeftCluster,
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../src/orchestrator/plan/index.ts";
import { VersionedRoutingTable } from "../../../../src/orchestrator/routing/routing-table.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { defineCases } from "../cases.ts";
import { canStay, describeTask, isServing, listSlot, type Violations } from "./rows.ts";
import { listWrites, type StoreHistory, type StoreStep } from "./store-history.ts";

const countStop = defineCases("prepare, then stop", ["front-ends"]);
const countBackend = defineCases("traffic follows the container", ["front-ends"]);

/** A drain, update or rollback stops a working replica only for a prepared successor. */
export function* checkPreparedStops(
  { before, after }: StoreStep,
  history: StoreHistory,
): Violations {
  for (const { old, row: task } of listWrites(before.tasks, after.tasks)) {
    if (old === undefined || !shouldTaskRun(old) || shouldTaskRun(task)) continue;
    const basis = history.findView(task.reason?.index);
    const spec = basis?.services.get(task.serviceId)?.spec;
    if (basis === undefined || !spec?.Mode.Replicated) continue;
    // Swarm empties a drained node in any case, also during an update.
    if (spec.Owner === undefined && !canStay(basis, old)) continue;
    const isPlanned = listPreparedCauses(spec).includes(task.reason?.by ?? "");
    const isWorking =
      isServing(basis, old) && basis.nodes.get(task.nodeId)?.status.state === "ready";
    const hasSuccessor = listSlot(basis, task).some(
      ({ id, status }) => id !== task.id && ["ready", "starting", "running"].includes(status.state),
    );
    if (isPlanned && isWorking) countStop();
    // A sidecar follows the owner of its network.
    if (isPlanned && isWorking && !hasSuccessor && task.networkTaskId === undefined)
      yield `${describeTask(task)} was stopped without a prepared successor`;
  }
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
    for (const entry of this.#table.since(0, { partial: false, extended: true }).services) {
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
