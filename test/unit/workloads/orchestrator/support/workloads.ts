import {
  isTaskReady,
  type ServiceSpec,
  type TaskRow,
  type TaskSpec,
  type UpdateConfig,
} from "../../../../../src/model/workload/index.ts";
import {
  evictTask,
  explainPlacement,
  isTaskTerminal,
  omitStoreMetadata,
  shouldTaskRun,
} from "../../../../../src/workloads/orchestrator/plan/index.ts";
import type { Behaviour } from "./fake-node.ts";
import { FakeSwarm } from "./fake-swarm.ts";

export const SECOND = 1e9;

/** Tasks become ready after half a second, except those of the image `broken`. */
const SLOW_READINESS: Partial<Behaviour> = {
  ready: ({ spec }, ranMs) => ranMs >= 500 && spec.ContainerSpec?.Image !== "broken",
};

/** Creates a swarm with the nodes `n1` to `nN`. */
export function createSwarm(nodes: number, behaviour: Partial<Behaviour> = {}): FakeSwarm {
  const swarm = new FakeSwarm({ behaviour: { ...SLOW_READINESS, ...behaviour } });
  swarm.addCluster();
  for (let number = 1; number <= nodes; number++) swarm.addNode(`n${number}`);
  return swarm;
}

export function template(more: Partial<TaskSpec> = {}): TaskSpec {
  return { ForceUpdate: 0, ContainerSpec: { Image: "app:1" }, ...more };
}

export function replicas(Replicas: number): Pick<ServiceSpec, "Mode"> {
  return { Mode: { Replicated: { Replicas } } };
}

export function updateConfig(more: Partial<UpdateConfig>): UpdateConfig {
  return { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first", ...more };
}

export function budget(MaxSurge: number, MaxUnavailable: number): UpdateConfig {
  return updateConfig({ Budget: { MaxSurge, MaxUnavailable } });
}

/** Returns the tasks that should run and have not ended, sorted by slot number. */
export function listActive(swarm: FakeSwarm, service: string): readonly TaskRow[] {
  return swarm
    .tasks(service)
    .filter((task) => shouldTaskRun(task) && !isTaskTerminal(task))
    .sort((a, b) => a.slot - b.slot);
}

export function countReady(swarm: FakeSwarm, service: string): number {
  return listActive(swarm, service).filter(isTaskReady).length;
}

export function listImagesBySlot(swarm: FakeSwarm, service: string): readonly string[] {
  return listActive(swarm, service).map(({ spec }) => spec.ContainerSpec?.Image ?? "");
}

export function evict(swarm: FakeSwarm, task: TaskRow | undefined): void {
  if (task === undefined) throw new Error("there is no task to evict");
  const put = omitStoreMetadata(evictTask(task, swarm.clock.wall()));
  swarm.write([{ table: "tasks", seen: task.modifyIndex, put }]);
}

export function addVolume(swarm: FakeSwarm, Name: string, removing = false): void {
  const put = { id: Name, spec: { Name, Labels: {} }, ...(removing && { removing }) };
  swarm.write([{ table: "volumes", seen: undefined, put }]);
}

/**
 * Returns the `why` explanation of a service as one string, including its summary, task
 * descriptions and suggested fixes.
 */
export function explain(swarm: FakeSwarm, service: string): string {
  const subject = { kind: "service", row: swarm.service(service) } as const;
  const steps = explainPlacement(swarm.view, subject, swarm.clock.wall());
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  const { summary, tasks } = step.value;
  return [summary, ...tasks.flatMap(({ text, remedies }) => [text, ...remedies])].join("\n");
}
