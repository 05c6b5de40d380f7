import assert from "node:assert/strict";
import { it } from "node:test";
import { warnAboutAnonymousVolumes } from "../../../../src/orchestrator/control/services/anonymous-volumes.ts";

/** Returns the warnings for a Compose service that runs on a node that reports no volumes. */
function listWarnings(Image: string): readonly string[] {
  const TaskTemplate = { ContainerSpec: { Image } };
  const task = { spec: TaskTemplate, nodeId: "n1", status: { state: "running" } };
  const node = { id: "n1", spec: {}, description: { Hostname: "h1" } };
  const view = { tasksOfService: () => [task], nodes: new Map([["n1", node]]) };
  const spec = {
    Owner: { FrontEnd: "compose" },
    Labels: {},
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate,
  };
  return warnAboutAnonymousVolumes({ view } as never, { id: "s1", spec } as never);
}

it("warns about the anonymous volumes of containers, but not of processes", () => {
  assert.match(listWarnings("postgres").join(), /until the agent on h1 is upgraded/);
  assert.deepEqual(listWarnings("process"), []);
});
