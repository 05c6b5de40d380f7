import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const OPTIONS = { seed: 1, servers: 1, clients: 1 };

function getNodeHealth(world: AgentWorld): string | undefined {
  return world.getAgent(0).server?.state.health.node("c2").value[0]?.status;
}

describe("a node that gossip has forgotten [slow]", () => {
  it("is one problem after all servers have restarted, until it is forced to leave", () =>
    runScenario(OPTIONS, async (world) => {
      const [server, client] = [world.getAgent(0), world.getAgent(1)];
      for (const Name of ["web", "db"])
        await client.http("PUT", "/v1/agent/service/register", { body: { Name } });
      for (const agent of world.agents) agent.crash(true);
      server.start();
      await expectWithin(world, 20_000, () => getNodeHealth(world) === "critical");
      await world.scheduler.sleep(180_000);
      const overview = await server.http("GET", "/v1/internal/ui/overview");
      const causes = overview.json<ClusterOverview>().Problems.filter(({ CausedBy }) => !CausedBy);
      assert.equal(causes.map(({ Code }) => Code).join(), "node-down");
      assert.equal((await server.http("PUT", "/v1/agent/force-leave/other")).status, 500);
      assert.equal((await server.http("PUT", "/v1/agent/force-leave/c2")).status, 200);
      assert.equal(getNodeHealth(world), undefined);
    }));

  it("leaves the catalog as soon as a restore has brought it back", () =>
    runScenario({ ...OPTIONS, featureNames: ["restores"] }, async (world) => {
      const [server, client] = [world.getAgent(0), world.getAgent(1)];
      const snapshot = (await world.saveSnapshot(server)) ?? assert.fail();
      client.stop(true);
      await expectWithin(world, 20_000, () => getNodeHealth(world) === undefined);
      server.restart();
      await world.scheduler.sleep(90_000);
      assert.equal((await world.restoreSnapshot(server, snapshot)).outcome, "ok");
      await expectWithin(world, 1_500, () => getNodeHealth(world) === undefined);
    }));
});
