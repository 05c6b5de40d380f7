import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createOnDemandOrchestrator } from "../../../../src/daemon/lifecycle/on-demand-orchestrator.ts";
import type { OrchestratorContext, OrchestratorService } from "../../../../src/server/index.ts";

describe("the on-demand orchestrator", () => {
  it("lets the loaded orchestrator stream a long list in chunks", async () => {
    const loaded: Pick<OrchestratorService, "request"> = {
      request: async (_request, _checkHost, openChunks) => ({ status: 200, body: openChunks }),
    };
    const orchestrator = createOnDemandOrchestrator({} as OrchestratorContext, {
      cluster: {},
      isStoreOnly: false,
      load: async () => loaded as OrchestratorService,
      startNode: async () => assert.fail("a list of tasks needs no node"),
    });
    const openChunks = (): never => assert.fail("the list is not read");
    const route = { method: "GET", path: "/tasks", query: "", version: "1.41" };
    const request = { ...route, body: undefined, node: "", registryAuth: "" };
    assert.equal((await orchestrator.request(request, undefined, openChunks)).body, openChunks);
  });
});
