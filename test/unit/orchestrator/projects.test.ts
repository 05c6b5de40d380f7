import assert from "node:assert/strict";
import { it } from "node:test";
import type { QueryContext } from "../../../src/orchestrator/queries/context.ts";
import { listProjects } from "../../../src/orchestrator/queries/projects.ts";

it("does not count a project's task as running while its node is down", () => {
  const states = ["ready", "down"];
  const tasks = states.map((nodeId, index) => ({
    ...{ nodeId, slot: index + 1, spec: {} },
    ...{ desiredState: "running", status: { state: "running" } },
  }));
  const spec = { Labels: {}, Owner: { FrontEnd: "compose", Name: "shop" } };
  const view = {
    services: new Map([["s", { spec }]]),
    nodes: new Map(states.map((state) => [state, { status: { state } }])),
    tasksOfService: () => tasks,
  };
  const steps = listProjects({ view } as unknown as QueryContext);
  let step = steps.next();
  while (!step.done) step = steps.next();
  assert.deepEqual(step.value, [{ name: "shop", created: 1, running: 1, exited: 0 }]);
});
