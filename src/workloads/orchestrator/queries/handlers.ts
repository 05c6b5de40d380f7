import { TimeSlicer } from "../../../lib/platform/index.ts";
import {
  type ClusterInventory,
  ControlError,
  type ControlResult,
  isPredefinedNetwork,
  QUERY_METHODS,
  type WorkloadQuery,
  type WorkloadQueryMethod,
  type WorkloadQueryValue,
} from "../../../model/workload/index.ts";
import { getNodeHostname } from "../control/index.ts";
import { canHaveObjectProblems, ObjectProblems } from "../overview/object-problems.ts";
import { describeApplication, listApplications } from "./applications/summaries.ts";
import { listBackupStatuses } from "./backup-status.ts";
import type { LeaderQuerySources, QueryContext } from "./context.ts";
import { explainPort, explainWorkload } from "./explain.ts";
import { describeNetwork } from "./network-details.ts";
import { summarizeObjects } from "./object-summaries.ts";
import { listProjects } from "./projects.ts";
import { describeService } from "./service-details.ts";
import { countReplicas } from "./task-counts.ts";
import { listVolumes } from "./volumes.ts";

/** Each handler yields regularly, so that it can run in time slices. */
const HANDLERS: {
  readonly [M in WorkloadQueryMethod]: (
    call: QueryContext,
    request: WorkloadQuery<M>,
  ) => Generator<void, WorkloadQueryValue<M>>;
} = {
  "Application.List": listApplications,
  "Application.Describe": describeApplication,
  "Service.Describe": describeService,
  "Service.CountReplicas": ({ view, taskCounts }) => countReplicas(view, taskCounts),
  "Workload.Explain": explainWorkload,
  "Workload.ExplainPort": explainPort,
  "Project.List": listProjects,
  "Volume.List": listVolumes,
  "Network.Describe": describeNetwork,
  "Backup.Status": listBackupStatuses,
  "Cluster.Inventory": listInventory,
  "Workload.Summarize": summarizeObjects,
};

/** Answers a query from one view of the store. A rejection is returned as a result. */
export async function handleQuery<M extends WorkloadQueryMethod>(
  sources: LeaderQuerySources,
  method: M,
  request: WorkloadQuery<M>,
): Promise<ControlResult<WorkloadQueryValue<M>>> {
  const { clock } = sources.context.platform;
  const objectProblems = needsObjectProblems(sources, method, request)
    ? await sources.readObjectProblems()
    : new ObjectProblems([]);
  const call = { ...sources, objectProblems, view: sources.context.view(), now: clock.wall() };
  try {
    return { value: await new TimeSlicer(clock).drive(HANDLERS[method](call, request)) };
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return { error: error.failure };
  }
}

/** Reports whether a query must wait for the overview, whose cost grows with the cluster. */
function needsObjectProblems(
  { context }: LeaderQuerySources,
  method: WorkloadQueryMethod,
  request: object,
): boolean {
  const { problems } = QUERY_METHODS[method];
  if (problems !== "target") return problems === "all";
  const view = context.view();
  const target = "target" in request ? String(request.target) : "";
  const service = view.services.get(view.idOf("services", target) ?? target);
  if (service !== undefined) return canHaveObjectProblems(service);
  for (const [id, node] of view.nodes.entries())
    if (target === id || target === node.description?.Hostname) return false;
  return true;
}

function* listInventory({ view, spareCopies }: QueryContext): Generator<void, ClusterInventory> {
  const nodes: ClusterInventory["nodes"][number][] = [];
  const networks: string[] = [];
  for (const [id, node] of view.nodes.entries()) {
    const isDown = node.status.state === "down";
    const isEngineLost = node.description?.EngineOutage === "lost";
    nodes.push({
      id,
      hostname: getNodeHostname(node),
      ...(isDown && { isDown }),
      ...(isEngineLost && { isEngineLost }),
    });
    yield;
  }
  for (const [, network] of view.networks.entries()) {
    if (!isPredefinedNetwork(network)) networks.push(network.spec.Name);
    yield;
  }
  const deliveries = spareCopies?.describe() ?? [];
  return { nodes, networks, deliveries };
}
