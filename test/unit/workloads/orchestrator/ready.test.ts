import assert from "node:assert/strict";
import { it } from "node:test";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { createEngineAdapter } from "../../../../src/workloads/api/docker/swarm/index.ts";
import { createOrchestrator } from "../../../../src/workloads/orchestrator/orchestrator.ts";
import { callMethod, sendEngineWrite } from "./support/call.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

it("accepts node reports only after catching up and while still the leader", async () => {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  const orchestrator = createOrchestrator(swarm.context, {}, createEngineAdapter);
  const report = { nodeId: "n1", description: undefined, statuses: [] };
  await assert.rejects(callMethod(orchestrator, "Swarm.Report", { report }), {
    code: "not-leader",
  });
  const term = new Scope();
  await orchestrator.start(term);
  assert.deepEqual(await callMethod(orchestrator, "Swarm.Report", { report }), { known: true });
  await term[Symbol.asyncDispose]();
  await assert.rejects(callMethod(orchestrator, "Swarm.Report", { report }), {
    code: "not-leader",
  });
});

it("returns a retryable error for requests that arrive before the cluster is bootstrapped [slow]", async () => {
  await using swarm = new FakeSwarm();
  const orchestrator = createOrchestrator(swarm.context, {}, createEngineAdapter);
  await using term = new Scope();
  const started = orchestrator.start(term);
  const ports = [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" }];
  const body = {
    Name: "web",
    TaskTemplate: { ContainerSpec: { Image: "nginx" } },
    EndpointSpec: { Ports: ports },
  };
  const create = {
    method: "POST",
    path: "/services/create",
    query: "",
    version: "1.41",
    body,
    node: "",
    registryAuth: "",
  };
  const sendCreate = () => sendEngineWrite(orchestrator, create, swarm.context.platform.clock);
  await assert.rejects(sendCreate(), {
    code: "not-leader",
  });
  await assert.rejects(
    callMethod(orchestrator, "Swarm.Request", {
      request: { ...create, method: "GET", path: "/services", body: undefined },
    }),
    { code: "not-leader" },
  );
  await started;
  assert.equal((await sendCreate()).status, 201);
});

it("responds to GET /swarm/routing only after every node has applied the routing table", async () => {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addNode("n2");
  const orchestrator = createOrchestrator(swarm.context, {}, createEngineAdapter);
  await using term = new Scope();
  await orchestrator.start(term);
  const acknowledge = async (nodeId: string): Promise<void> => {
    const poll = { nodeId, busy: [], waitMs: 0 };
    const { seen } = await callMethod(orchestrator, "Swarm.Traffic", { ...poll, seen: "" });
    await callMethod(orchestrator, "Swarm.Traffic", { ...poll, seen });
    await swarm.run(2_000);
  };
  const statuses: number[] = [];
  const fields = { query: "", version: "1.41", body: undefined, node: "", registryAuth: "" };
  const request = { method: "GET", path: "/swarm/routing", ...fields };
  void callMethod(orchestrator, "Swarm.Request", { request }).then(({ status }) =>
    statuses.push(status),
  );
  await acknowledge("n1");
  assert.deepEqual(statuses, []);
  await acknowledge("n2");
  assert.deepEqual(statuses, [200]);
});
