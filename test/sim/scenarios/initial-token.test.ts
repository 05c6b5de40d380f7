import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runInSandbox } from "../sandbox/sandbox.ts";
import { expectWithin, planPlainCluster } from "./scenario.ts";

const REQUESTS = [
  ["PUT", "/v1/kv/key"],
  ["GET", "/v1/catalog/nodes"],
  ["GET", "/v1/acl/token/self"],
] as const;

describe("a new cluster with a management token in its configuration [slow]", () => {
  it("serves the requests that wait for its first election", () =>
    runInSandbox({ seed: 1, reusesModules: true }, async (modules, sandbox) => {
      const plan = { ...planPlainCluster(1, ["acls"]), clients: 0 };
      const world = new modules.AgentWorld(sandbox, plan);
      await world.drive("first requests", async () => {
        const { agents } = world;
        for (const agent of agents) agent.start();
        await expectWithin(world, 60_000, () => agents.every(({ running }) => running));
        const results = agents.flatMap((agent) =>
          REQUESTS.map(async ([method, path]) => {
            const { status } = await agent.http(method, path, { timeoutMs: 60_000 });
            assert.equal(status, 200, `${method} ${path} on ${agent.name}`);
          }),
        );
        await Promise.all(results);
      });
    }));
});
