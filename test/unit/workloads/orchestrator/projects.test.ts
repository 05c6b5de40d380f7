import assert from "node:assert/strict";
import { it } from "node:test";
import { explainPause } from "../../../../src/model/workload/index.ts";
import type { QueryContext } from "../../../../src/workloads/orchestrator/queries/context.ts";
import { listProjects } from "../../../../src/workloads/orchestrator/queries/projects.ts";

it("does not count a project's task as running while it is paused or its node is down", () => {
  const states = ["ready", "down"];
  const tasks = states.map((nodeId, index) => ({
    ...{ nodeId, slot: index + 1, spec: {} },
    ...{ desiredState: "running", status: { state: "running" } },
  }));
  const spec = { Labels: {}, Owner: { FrontEnd: "compose", Name: "shop" } };
  const view = {
    services: new Map([["s", { spec }]]),
    nodes: new Map(states.map((state) => [state, { status: { state } }])),
    tasksOfService: () => [
      ...tasks,
      { ...tasks[0], slot: 3, status: { state: "running", error: explainPause().Text } },
      { ...tasks[0], slot: 4, status: { state: "starting", pid: 1 } },
    ],
  };
  const steps = listProjects({ view } as unknown as QueryContext);
  let step = steps.next();
  while (!step.done) step = steps.next();
  assert.deepEqual(step.value, [{ name: "shop", created: 1, running: 2, paused: 1, exited: 0 }]);
});
