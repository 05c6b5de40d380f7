import { type ClusterProblem, explain, readMessage, toProblemText } from "../../../model/index.ts";
import { getServiceView, type NodeRow } from "../../../model/workload/index.ts";
import {
  BRIEF_WAIT_MS,
  compilePlacement,
  hasLeftCluster,
  hasSlotExhaustedRestarts,
} from "../plan/index.ts";
import { findOutageId, getNodeCondition } from "./node.ts";
import { buildServiceProblem, isServer, type ServiceState } from "./service-state.ts";

/**
 * Finds the tasks that a global service lacks. Its replica count cannot show them, because it
 * includes only the nodes that have a task.
 */
export function findMissingGlobalTasks(state: ServiceState): ClusterProblem | undefined {
  const { spec, updatedAt } = state.service;
  if (spec.Mode.Global === undefined || state.now - updatedAt < BRIEF_WAIT_MS) return undefined;
  if (state.slots.some(hasSlotExhaustedRestarts)) return findExitedServers(state);
  // Charts commonly include DaemonSets for platforms and hardware that a cluster does not have.
  if (state.active.length > 0 || spec.Owner?.FrontEnd === "kubernetes") return undefined;
  return findLackOfNodes(state);
}

function findExitedServers(state: ServiceState): ClusterProblem | undefined {
  const usable = new Set(
    listMatchingNodes(state).flatMap((node) => (isUsable(node) ? node.id : [])),
  );
  const exited = state.slots
    .filter(hasSlotExhaustedRestarts)
    .flatMap(([newest]) => newest ?? [])
    .filter(({ status, nodeId }) => status.state === "complete" && usable.has(nodeId))
    .filter((each) => isServer(state.service, each));
  const [task] = exited;
  if (task === undefined) return undefined;
  return buildServiceProblem(state, "replicas-missing", {
    task,
    ...toProblemText(readMessage(task.reason)),
    Count: exited.length,
    Desired: state.desired + exited.length,
    ExitCode: 0,
  });
}

function findLackOfNodes(state: ServiceState): ClusterProblem | undefined {
  const matching = listMatchingNodes(state);
  if (matching.some(isUsable)) return undefined;
  const reason =
    matching.length === 0
      ? explain("filter-constraints", { n: state.view.nodes.size })
      : explain("filter-ready", { n: matching.length });
  const CausedBy = matching.map(findOutageId).find((id) => id !== undefined);
  return buildServiceProblem(state, "unschedulable", {
    ...toProblemText(explain("no-node-filters", { reason })),
    // The service may be meant for nodes that have yet to join.
    ...(matching.length === 0 && { Severity: "warning" }),
    ...(CausedBy !== undefined && { CausedBy }),
  });
}

function listMatchingNodes({ view, service }: ServiceState): readonly NodeRow[] {
  const matches = compilePlacement(getServiceView(service.spec).task.placement);
  return Array.from(view.nodes.entries(), ([, node]) => node).filter(
    (node) => !hasLeftCluster(node) && matches(node),
  );
}

/** Reports whether a node gets global tasks, now or after its restart. */
function isUsable(node: NodeRow): boolean {
  return getNodeCondition(node) !== "down" && node.spec.Availability === "active";
}
