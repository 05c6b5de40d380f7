import assert from "node:assert/strict";
import type { Explanation } from "../../../../../src/model/index.ts";
import {
  type ApplicationSummary,
  type EngineService,
  getTaskCondition,
  isTaskNodeUnreachable,
  isTaskReady,
  type ServiceDetails,
  type WorkloadExplainResponse,
} from "../../../../../src/model/workload/index.ts";
import {
  type DetailedSummary,
  summarizeWorkloads,
} from "../../../../../src/workloads/orchestrator/overview/summary.ts";
import { listApplications } from "../../../../../src/workloads/orchestrator/queries/applications/summaries.ts";
import type { FakeSwarm } from "./fake-swarm.ts";

export function summarize(swarm: FakeSwarm, afterMs = 0): DetailedSummary {
  return finish(summarizeWorkloads(swarm.view, swarm.clock.wall() + afterMs));
}

export function readApplications(swarm: FakeSwarm, afterMs = 0): readonly ApplicationSummary[] {
  const { objectProblems } = summarize(swarm, afterMs);
  const now = swarm.clock.wall() + afterMs;
  return finish(listApplications({ view: swarm.view, now, objectProblems }));
}

export function finish<T>(steps: Generator<void, T>): T {
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

export function listUntranslated({
  Code,
  Params = {},
  Parts = [],
  Text,
}: Explanation): readonly string[] {
  if (Code === "text") return [Text];
  const { names: _hostNames, ...others } = Params;
  const nested = Object.values(others).filter((value) => typeof value === "object");
  return [...Parts, ...nested].flatMap(listUntranslated);
}

/** Returns each service's condition, after checking that all views agree and are translatable. */
export async function readConditions(
  swarm: FakeSwarm & { requestOk(line: string): Promise<unknown> },
): Promise<Readonly<Record<string, string>>> {
  const read = async <T>(path: string) => (await swarm.requestOk(`GET ${path}`)) as T;
  const { conditions } = summarize(swarm);
  const listed = await read<readonly EngineService[]>("/services?condition=1");
  for (const { Name, Condition } of conditions) {
    const why = await read<WorkloadExplainResponse>(`/swarm/why?name=${Name}`);
    const details = await read<ServiceDetails>(`/services/${Name}/details`);
    const row = listed.find(({ Spec }) => Spec.Name === Name);
    const views = [why.condition, details.Condition, row?.Condition];
    assert.deepEqual(views, [Condition, Condition, Condition], Name);
    const running = why.tasks.filter(({ condition }) => condition === "running");
    // As in Docker, a task counts as running until it has stopped.
    const stopping = swarm.view.tasksOfService(details.ID).filter((task) => {
      const isUnreachable = isTaskNodeUnreachable(task, swarm.view.nodes.get(task.nodeId));
      return isTaskReady(task) && getTaskCondition(task, isUnreachable) === "stopping";
    });
    assert.equal(running.length + stopping.length, details.RunningTasks, Name);
    const explanations = [why, ...why.tasks].flatMap(({ explanation }) => explanation ?? []);
    const fixes = why.tasks.flatMap((task) => task.fixes ?? []);
    assert.deepEqual([...explanations, ...fixes].flatMap(listUntranslated), []);
  }
  return Object.fromEntries(conditions.map(({ Name, Condition }) => [Name, Condition]));
}
