import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createOnDemandOrchestrator } from "../../../../src/daemon/lifecycle/on-demand-orchestrator.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { OrchestratorService } from "../../../../src/server/index.ts";
import { FakeSwarm } from "../../workloads/orchestrator/support/fake-swarm.ts";

/** Starts the leader of an inactive cluster, whose orchestrator responds with its arguments. */
async function startLeader(isStoreOnly: boolean, term: Scope) {
  const swarm = term.use(new FakeSwarm());
  const events: string[] = [];
  const loaded = {
    start: () => void events.push("start"),
    handle: async (...args: unknown[]) => args,
  };
  const orchestrator = createOnDemandOrchestrator(swarm.context, {
    cluster: {},
    isStoreOnly,
    load: async () => loaded as unknown as OrchestratorService,
    startNode: async () => events.push("activate"),
  });
  await orchestrator.start(term);
  return { orchestrator, events };
}

describe("the on-demand orchestrator", () => {
  const options = { datacenter: "", token: "secret" };
  const call = { openChunks: () => assert.fail("no list is read") } as never;

  it("previews a query, and passes a write on whole after activating workloads", async () => {
    await using term = new Scope();
    const { orchestrator, events } = await startLeader(false, term);
    assert.deepEqual(await orchestrator.handle("Project.List", { options }, call), { value: [] });
    assert.deepEqual(events, []);
    const request = { spec: { Name: "a", Labels: {}, Data: "YQ==" }, options };
    const response = await orchestrator.handle("Config.Create", request, call);
    assert.deepEqual(response, ["Config.Create", request, call]);
    assert.deepEqual(events, ["activate", "start"]);
  });

  it("starts the orchestrator only for a method that needs more than its code", async () => {
    await using term = new Scope();
    const { orchestrator, events } = await startLeader(false, term);
    await orchestrator.handle("Kubernetes.Write", {} as never, call);
    assert.deepEqual(events, []);
    await orchestrator.handle("Swarm.Admit", {} as never, call);
    assert.deepEqual(events, ["start"]);
  });

  it("refuses objects and nodes when store_only is set", async () => {
    await using term = new Scope();
    const { handle } = (await startLeader(true, term)).orchestrator;
    await assert.rejects(handle("Kubernetes.Write", {} as never, call), { code: "bad-request" });
    await assert.rejects(handle("Swarm.Admit", {} as never, call), { code: "permission-denied" });
  });
});
