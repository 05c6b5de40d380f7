import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SimRandom } from "../engine/random.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const REPLICAS = 3;
/** Longer than the restart grace period and a failover together. */
const OUTAGE_MS = 65_000;

type Agent = AgentWorld["agents"][number];

interface Shop {
  readonly world: AgentWorld;
  /** The agent beside the database and one `web` replica. */
  readonly home: Agent;
  /** Counts the `web` containers on the other machines. */
  countReplicasElsewhere(): number;
}

/** Runs a script on three servers with a database, which is on the leader, and its clients. */
function runShop(script: (shop: Shop) => Promise<void>): Promise<void> {
  const options = { seed: 1, clients: 0, featureNames: ["workloads", "engine"] };
  return runScenario(options, async (world, _api, modules) => {
    const home = world.leader() ?? assert.fail();
    const count = (agents: readonly Agent[], role: string): number =>
      agents
        .flatMap((agent) => modules.getEngine(agent).listRunning())
        .filter(({ env }) => env.includes(`ROLE=${role}`)).length;
    const db = {
      image: "sim/serve:1",
      environment: ["ROLE=db"],
      volumes: ["data:/data"],
      deploy: { placement: { constraints: [`node.hostname==${home.name}`] } },
    };
    const web = { image: "sim/serve:1", environment: ["ROLE=web"], deploy: { replicas: REPLICAS } };
    const file = { services: { db, web }, volumes: { data: {} } };
    // Let all nodes become ready, so that each gets a replica.
    await world.scheduler.sleep(10_000);
    await new modules.VolumeUser(world, new SimRandom(1)).run("deploy", (connection) =>
      new modules.ComposeClient(connection).up("shop", file),
    );
    await expectWithin(world, 20_000, () => {
      const tasks = world.leader()?.server?.state.workloads.list("tasks").value ?? [];
      const ready = tasks.filter(
        ({ status }) => status.state === "running" && status.ready !== false,
      );
      return ready.length === REPLICAS + 1;
    });
    assert.deepEqual([count([home], "db"), count([home], "web")], [1, 1]);
    const others = world.agents.filter((agent) => agent !== home);
    await script({ world, home, countReplicasElsewhere: () => count(others, "web") });
  });
}

const ENDINGS: Readonly<Record<string, (agent: Agent) => void>> = {
  killed: (agent) => agent.crash(false),
  stopped: (agent) => agent.stop(false),
};

describe("a replica beside a database [slow]", () => {
  for (const [ending, end] of Object.entries(ENDINGS))
    it(`stays after its agent is ${ending}, until the machine no longer answers`, () =>
      runShop(async ({ world, home, countReplicasElsewhere }) => {
        end(home);
        await world.scheduler.sleep(OUTAGE_MS);
        assert.equal(countReplicasElsewhere(), REPLICAS - 1);
        world.internet.links.powerOff(home.host);
        await expectWithin(world, 15_000, () => countReplicasElsewhere() === REPLICAS);
      }));

  it("stays without its agent through a short network outage and a restart of the servers", () =>
    runShop(async ({ world, home, countReplicasElsewhere }) => {
      home.crash(false);
      await world.scheduler.sleep(OUTAGE_MS);
      world.internet.links.powerOff(home.host);
      await world.scheduler.sleep(3_000);
      world.internet.links.powerOn(home.host);
      for (const agent of world.agents) agent.restart();
      await world.scheduler.sleep(OUTAGE_MS);
      assert.ok(world.leader());
      assert.equal(countReplicasElsewhere(), REPLICAS - 1);
    }));

  it("gets its replacement as soon as a machine without power is marked down", () =>
    runShop(async ({ world, home }) => {
      const getView = () => world.leader()?.server?.state.workloads.view();
      const isDown = (): boolean =>
        [...(getView()?.nodes.entries() ?? [])].some(([, node]) => node.status.state === "down");
      const countTasks = (): number =>
        [...(getView()?.tasks.entries() ?? [])].filter(
          ([, task]) => task.serviceName === "shop_web",
        ).length;
      home.crash(true);
      await expectWithin(world, OUTAGE_MS, isDown);
      await expectWithin(world, 300, () => countTasks() === REPLICAS + 1);
    }));
});
