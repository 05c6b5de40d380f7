// A node is unattended if its agent is absent while its machine still answers. It keeps its
// containers, but learns of no new overlay addresses. A running task can therefore reach backends
// there that its successor could not.
import { runAllSteps } from "../../../lib/util/steps.ts";
import { type Explanation, explain } from "../../../model/index.ts";
import {
  getServiceView,
  hasLocalData,
  isTaskEngineUnreachable,
  isTaskNodeUnreachable,
  isTaskServing,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { shouldTaskRun } from "./states.ts";
import { isUpdatePaused } from "./updates/update-status.ts";

/** Interval at which a held service is planned again, because other services can end the hold. */
export const HOLD_RECHECK_INTERVAL_MS = 1_000;
const NODES_PER_STEP = 256;

export type ReachView = Pick<
  WorkloadStateView,
  "nodes" | "services" | "tasksOfNode" | "tasksOfService"
>;

const unattendedNodesByTable = new WeakMap<object, readonly NodeRow[]>();
const cutOffBackendsByView = new WeakMap<ReachView, readonly TaskRow[]>();

/** Returns why a service's working tasks must stay, if new ones could not reach a backend. */
export function explainLostReach(view: ReachView, service: ServiceRow): Explanation | undefined {
  const backends = listCutOffBackends(view).filter(({ serviceId }) => serviceId !== service.id);
  if (backends.length === 0) return undefined;
  const working = view.tasksOfService(service.id).filter(isWorking);
  // A forced update lifts the hold for as long as it has tasks to replace.
  if (!isUpdatePaused(service) && working.some((task) => isReplacementForced(service, task)))
    return undefined;
  const clients = working.filter((task) => hasAgent(view, task) || isUnattended(view, task));
  const backend = backends.find((other) => {
    // All pods share one network, so only the namespace relates them.
    const isPod = service.spec.Owner?.FrontEnd === "kubernetes";
    if (isPod && other.spec.Namespace !== service.spec.Namespace) return false;
    return clients.some((task) => sharesNetwork(task, other));
  });
  const node = backend && view.nodes.get(backend.nodeId);
  if (backend === undefined || node === undefined) return undefined;
  return explain("backend-cut-off", { service: backend.serviceName, node: node.agentName });
}

/** Like `explainLostReach`, and plans the service again while the reason lasts. */
export function checkReach(draft: ServiceDraft): Explanation | undefined {
  const { context, service, view } = draft;
  const reason =
    view.isJob || view.isSuspended ? undefined : explainLostReach(context.view, service);
  if (reason !== undefined) draft.scheduleReplan(context.now + HOLD_RECHECK_INTERVAL_MS);
  return reason;
}

/** Lists the last backends of services whose data keeps them on an unattended node. */
export function listCutOffBackends(view: ReachView): readonly TaskRow[] {
  const isCutOff = (task: TaskRow): boolean => {
    const service = view.services.get(task.serviceId);
    if (service === undefined || service.job !== undefined) return false;
    if (!isWorking(task) || !isUnattended(view, task) || !hasLocalData(service, task)) return false;
    return !view.tasksOfService(service.id).some((peer) => isWorking(peer) && hasAgent(view, peer));
  };
  const backends =
    cutOffBackendsByView.get(view) ??
    runAllSteps(findUnattendedNodes(view)).flatMap(({ id }) =>
      view.tasksOfNode(id).filter(isCutOff),
    );
  cutOffBackendsByView.set(view, backends);
  return backends;
}

/** Finds the unattended nodes. Run this first to keep `explainLostReach` short. */
export function* findUnattendedNodes({ nodes }: ReachView): Generator<void, readonly NodeRow[]> {
  const known = unattendedNodesByTable.get(nodes.root);
  if (known !== undefined) return known;
  const unattended: NodeRow[] = [];
  let count = 0;
  for (const [, node] of nodes.entries()) {
    if (node.status.machineAnswers === true) unattended.push(node);
    if (++count % NODES_PER_STEP === 0) yield;
  }
  unattendedNodesByTable.set(nodes.root, unattended);
  return unattended;
}

/** Reports whether a task is presumed to run without an agent. */
function isUnattended({ nodes }: ReachView, task: TaskRow): boolean {
  const node = nodes.get(task.nodeId);
  return node?.status.machineAnswers === true && !isTaskEngineUnreachable(task, node);
}

/** Reports whether an update of the service was forced after the task had been created. */
export function isReplacementForced({ spec }: ServiceRow, task: TaskRow): boolean {
  return getServiceView(spec).taskSpec.ForceUpdate > task.spec.ForceUpdate;
}

/** Reports whether a task was serving at its last report, and is to keep running. */
export function isWorking(task: TaskRow): boolean {
  return shouldTaskRun(task) && isTaskServing(task);
}

/** Reports whether an agent currently supervises a task. */
export function hasAgent({ nodes }: ReachView, task: TaskRow): boolean {
  const node = nodes.get(task.nodeId);
  // The status describes the machine only while the agent is absent.
  return (
    node !== undefined &&
    node.status.machineAnswers === undefined &&
    !isTaskNodeUnreachable(task, node)
  );
}

function sharesNetwork(task: TaskRow, other: TaskRow): boolean {
  return task.networks.some(
    ({ networkId, addresses }) =>
      addresses.length > 0 && other.networks.some((one) => one.networkId === networkId),
  );
}
