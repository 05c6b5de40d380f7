import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asPromise } from "../../../src/lib/util/maybe-async.ts";
import { decodeServiceDefinition } from "../../../src/model/index.ts";
import { READ, WRITE } from "../../unit/cluster/rpc/helpers.ts";
import { findLeader } from "./agreement.ts";
import { MembershipWorld } from "./membership-world.ts";
import type { SimAgent } from "./sim-agent.ts";

const SEEDS = [1, 2, 3];

async function startWorld(seed: number, hasWan = false): Promise<MembershipWorld> {
  const world = new MembershipWorld({ seed, servers: 3, hasWan });
  await world.startAll();
  return world;
}

/** Fails unless the condition holds within `ms` of virtual time. */
async function runUntil(world: MembershipWorld, ms: number, isDone: () => boolean): Promise<void> {
  await world.scheduler.run(ms, isDone);
  assert.ok(isDone(), `not within ${ms} ms: ${isDone}`);
}

function registerService(agent: SimAgent, name: string): void {
  const Check = { TTL: "1h", Status: "passing" };
  const definition = decodeServiceDefinition({ Name: name, Check });
  void agent.local?.registerService(definition, { replaceExistingChecks: false });
}

describe("a failed node that returns", () => {
  async function failNode(seed: number) {
    const world = await startWorld(seed);
    const agent = world.agents[3] ?? assert.fail();
    const getStatus = (id: string) =>
      findLeader(world.agents)
        ?.state.health.node(agent.name)
        .value.find(({ checkId }) => checkId === id)?.status;
    registerService(agent, "web");
    await runUntil(world, 5_000, () => getStatus("service:web") === "passing");
    const reconnect = agent.unplug(world.agents);
    await world.scheduler.run(20_000);
    assert.equal(getStatus("serfHealth"), "critical");
    const untilAlive = (): Promise<void> => {
      reconnect();
      const lan = findLeader(world.agents)?.pools?.lan;
      return runUntil(world, 30_000, () => lan?.member(agent.name)?.status === "alive");
    };
    return { world, agent, getStatus, untilAlive };
  }

  for (const seed of SEEDS)
    it(`passes as soon as its checks are synced, and not before, seed ${seed}`, async () => {
      const { world, agent, getStatus, untilAlive } = await failNode(seed);
      void agent.local?.report("service:web", "critical", "");
      await world.scheduler.run(10_000);
      await untilAlive();
      await runUntil(world, 2_900, () => getStatus("serfHealth") === "passing");
      assert.equal(getStatus("service:web"), "critical");
    });

  it("passes after a timeout if its agent reports no sync", async () => {
    const { world, agent, getStatus, untilAlive } = await failNode(1);
    agent.local?.stopSync();
    await untilAlive();
    await runUntil(world, 4_500, () => getStatus("serfHealth") === "passing");
  });
});

describe("a server that loses power", () => {
  for (const at of [0, 1, 2])
    it(`causes blocking queries to fail over before the connection times out, server ${at + 1}`, async () => {
      const world = await startWorld(1);
      const lost = world.agents[at] ?? assert.fail();
      const others = world.agents.filter((agent) => agent !== lost);
      const minIndex = findLeader(others.concat(lost))?.raft.status().appliedIndex ?? 0;
      const options = { ...READ, minIndex, maxWaitMs: 60_000 };
      let answered = 0;
      for (const { running } of others) {
        const backend = running?.backend ?? assert.fail();
        const request = { node: "c5", options };
        void asPromise(() => backend.call("Catalog.NodeServices", request)).then(() => answered++);
      }
      await world.scheduler.run(500);
      assert.equal(answered, 0);
      lost.kill(true);
      await runUntil(world, 10_000, () => findLeader(others) !== undefined);
      const request = { node: "c5", serviceId: "", checkId: "", options: WRITE };
      void findLeader(others)?.backend.call("Catalog.Deregister", request);
      await runUntil(world, 7_000, () => answered === others.length);
    });

  for (const seed of SEEDS)
    it(`yields its WAN name to a replacement at another address, seed ${seed}`, async () => {
      const world = await startWorld(seed, true);
      const [lost = assert.fail(), ...others] = world.agents.slice(0, 3);
      lost.kill(true);
      await world.scheduler.run(12_000);
      const replacement = lost.createReplacement(9);
      replacement.start();
      await runUntil(world, 10_000, () =>
        others.every(({ running }) => {
          const member = running?.pools?.wan?.member(`${lost.name}.dc1`);
          return member?.status === "alive" && member.tags.get("id") === replacement.id;
        }),
      );
    });
});
