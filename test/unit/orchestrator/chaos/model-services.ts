import {
  isTaskReady,
  type ServiceSpec,
  type TaskSpec,
} from "../../../../src/model/workload/index.ts";
import { isTaskTerminal, shouldTaskRun } from "../../../../src/orchestrator/plan/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { Behaviour } from "../support/fake-node.ts";
import { budget, replicas, updateConfig } from "../support/workloads.ts";

/**
 * The volumes that the services below use. There are three `data` volumes because the service named
 * `ordered` has at most three replicas.
 */
export const MODEL_VOLUMES = ["data-0", "data-1", "data-2", "shared"] as const;

/**
 * Returns services that together cover the scheduling features that Swarm does not have. All of
 * them use the same image.
 */
export function buildModelServices(Image: string): readonly ServiceSpec[] {
  const build = (
    Name: string,
    spec: Partial<ServiceSpec>,
    task: Partial<TaskSpec> = {},
  ): ServiceSpec => ({
    Name,
    Labels: {},
    ...replicas(2),
    ...spec,
    TaskTemplate: {
      ForceUpdate: 0,
      ContainerSpec: { Image },
      RestartPolicy: { Delay: 0 },
      ...task,
    },
  });
  const perSlot = { Volumes: [{ Name: "data", Persistent: { Name: "data", PerSlot: true } }] };
  const shared = { Volumes: [{ Name: "data", Persistent: { Name: "shared" } }] };
  const DependsOn = [{ Service: "migration", Condition: "completed" }] as const;
  const NodeSelectors = [[{ Key: "kubernetes.io/os", Operator: "in", Values: ["linux"] }]] as const;
  return [
    build("migration", { Mode: { ReplicatedJob: { MaxFailures: 1_000 } } }),
    build("dependent", { DependsOn, UpdateConfig: budget(1, 0) }),
    build("rolling", { ...replicas(3), UpdateConfig: budget(1, 1) }, shared),
    build("recreated", { UpdateConfig: updateConfig({ Recreate: true }) }, shared),
    build("ordered", { Identity: "ordered" }, perSlot),
    build("parallel", { Identity: "parallel" }),
    build(
      "agent",
      { Mode: { Global: {} }, UpdateConfig: budget(0, 1) },
      { Placement: { NodeSelectors, AllowPaused: true } },
    ),
  ];
}

/**
 * Wraps the `ends` callback so that job tasks complete after running for `jobMs`. In all other
 * cases, `ends` decides whether a task exits.
 */
export function completeJobs(jobMs: number, ends: Behaviour["ends"]): Behaviour["ends"] {
  return (task, ranMs) =>
    task.jobIteration !== undefined && ranMs >= jobMs ? "complete" : ends(task, ranMs);
}

/**
 * Describes the first service in `names` whose tasks do not match its stored spec. Returns
 * `undefined` if all services match.
 */
export function findUnconvergedService(
  view: WorkloadStateView,
  names: readonly string[],
): string | undefined {
  for (const name of names) {
    const service = view.services.get(view.idOf("services", name) ?? "");
    if (service === undefined || service.job !== undefined) continue;
    const { Mode, TaskTemplate, Suspended } = service.spec;
    const nodes = [...view.nodes.entries()].filter(([, { status }]) => status.state === "ready");
    const expected = Suspended === true ? 0 : (Mode.Replicated?.Replicas ?? nodes.length);
    const live = view.tasksOfService(service.id).filter((task) => !isTaskTerminal(task));
    const good = live.filter(
      (task) =>
        shouldTaskRun(task) &&
        isTaskReady(task) &&
        task.spec.ContainerSpec?.Image === TaskTemplate.ContainerSpec?.Image,
    );
    if (live.length !== expected || good.length !== expected)
      return `${name} has ${live.length} tasks, ${good.length} current and ready, not ${expected}`;
    if (
      Suspended !== true &&
      service.updateStatus !== undefined &&
      service.updateStatus.completedAt === undefined
    )
      return `the update of ${name} has not completed`;
  }
  return undefined;
}
