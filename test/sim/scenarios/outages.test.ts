import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const SEEDS = [1, 2];
const MAX_ELECTIONS = 10;

describe("a failed node that returns", () => {
  async function failNode(world: AgentWorld) {
    const agent = world.getAgent(3);
    const getStatus = (id: string) =>
      world
        .leader()
        ?.server?.state.health.node(agent.name)
        .value.find(({ checkId }) => checkId === id)?.status;
    const body = { Name: "web", Check: { TTL: "1h", Status: "passing" } };
    await agent.http("PUT", "/v1/agent/service/register", { body });
    await expectWithin(world, 5_000, () => getStatus("service:web") === "passing");
    const partition = world.partition([agent], world.agents);
    await world.scheduler.sleep(20_000);
    assert.equal(getStatus("serfHealth"), "critical");
    const untilAlive = (): Promise<void> => {
      partition[Symbol.dispose]();
      const lan = world.leader()?.server?.pools?.lan;
      return expectWithin(world, 30_000, () => lan?.member(agent.name)?.status === "alive");
    };
    return { agent, getStatus, untilAlive };
  }

  for (const seed of SEEDS)
    it(`passes as soon as its checks are synced, and not before, seed ${seed} [slow]`, () =>
      runScenario({ seed }, async (world) => {
        const { agent, getStatus, untilAlive } = await failNode(world);
        await agent.http("PUT", "/v1/agent/check/fail/service:web");
        await world.scheduler.sleep(10_000);
        await untilAlive();
        await expectWithin(world, 2_800, () => getStatus("serfHealth") === "passing");
        assert.equal(getStatus("service:web"), "critical");
      }));

  it("passes after a timeout if its agent reports no sync [slow]", () =>
    runScenario({ seed: 1 }, async (world) => {
      const { agent, getStatus, untilAlive } = await failNode(world);
      agent.running?.local?.stopSync();
      await untilAlive();
      await expectWithin(world, 4_500, () => getStatus("serfHealth") === "passing");
    }));
});

describe("a server that loses power", () => {
  for (const at of [0, 1, 2])
    it(`causes blocking queries to fail over before the connection times out, server ${at + 1} [slow]`, () =>
      runScenario({ seed: 1 }, async (world, api) => {
        const lost = world.getAgent(at);
        const others = world.agents.filter((agent) => agent !== lost);
        await api.put("kv/key", "old");
        const path = `/v1/kv/key?raw&index=${await api.get("kv/key", "0.ModifyIndex")}`;
        const values: string[] = [];
        for (const agent of others)
          void agent.http("GET", path, { timeoutMs: 60_000 }).then(({ text }) => values.push(text));
        await world.scheduler.sleep(500);
        lost.crash(true);
        await expectWithin(world, 10_000, () => world.leader() !== undefined);
        void world.leader()?.http("PUT", "/v1/kv/key", { body: "new" });
        await expectWithin(world, 7_000, () => values.length === others.length);
        assert.deepEqual(new Set(values), new Set(["new"]));
      }));

  for (const seed of SEEDS)
    it(`yields its WAN name to a replacement at another address, seed ${seed} [slow]`, () =>
      runScenario({ seed, settings: () => ({ ports: { serf_wan: 8302 } }) }, async (world) => {
        const [lost = assert.fail(), ...others] = world.servers;
        await world.scheduler.sleep(3_000);
        lost.crash(true);
        await world.scheduler.sleep(12_000);
        const replacement = world.addAgent(lost.name);
        replacement.start();
        await expectWithin(world, 10_000, () =>
          others.every(({ running }) => {
            const member = running?.pools?.wan?.member(`${lost.name}.dc1`);
            return member?.status === "alive" && member.tags.get("id") === replacement.id;
          }),
        );
      }));
});

describe("a new leader that briefly loses its only follower", () => {
  const featureNames = ["workloads", "engine", "slow-terms"];
  const settings = () => ({ performance: { raft_multiplier: 1 } });

  for (const seed of SEEDS)
    it(`runs services after it has succeeded itself, seed ${seed} [slow]`, (t) =>
      runScenario({ seed, featureNames, settings }, async (world, api, { RpcTransport }) => {
        // Lose the message with which the leader would make its follower win.
        const { send } = RpcTransport.prototype;
        t.mock.method(
          RpcTransport.prototype,
          "send",
          function (this: never, ...args: Parameters<typeof send>) {
            if ((args[2] as { kind: string }).kind !== "timeout-now") send.apply(this, args);
          },
        );
        const getTerm = (): number => world.leader()?.server?.raft.status().term ?? 0;
        const killed = world.leader();
        killed?.crash(false);
        await expectWithin(world, 10_000, () => world.leader() !== undefined);
        // Either server can win the next election.
        for (let elections = 1, isReelected = false; !isReelected; elections++) {
          assert.ok(elections <= MAX_ELECTIONS, "a leader is elected again");
          await world.scheduler.sleep(200);
          const [leader, term] = [world.leader(), getTerm()];
          for (const server of world.servers) if (server !== leader) world.pause(server, 1_000);
          await expectWithin(world, 10_000, () => getTerm() > term);
          isReelected = world.leader() === leader;
        }
        killed?.start();
        await world.scheduler.sleep(5_000);
        const spec = { Name: "web", TaskTemplate: { ContainerSpec: { Image: "sim/serve" } } };
        await api.expectStatus(201, "POST", "engine/services/create", spec);
        await api.expect("engine/tasks", "*.Status.State", ["running"], 60_000);
      }));
});

it("a leader stops while it waits for the log version of a server that is down [slow]", () =>
  runScenario({ seed: 1, clients: 0, featureNames: ["old-version"] }, async (world) => {
    world.leader()?.crash(false);
    await expectWithin(world, 20_000, () => world.leader() !== undefined);
    await world.scheduler.sleep(100);
    const leader = world.leader() ?? assert.fail("no leader");
    const transferLeadership = () => Promise.reject(new Error("The transfer failed"));
    Object.assign(leader.server?.raft ?? {}, { transferLeadership });
    leader.stop(false);
    await expectWithin(world, 30_000, () => leader.run === undefined);
  }));

describe("a leader that still replicates to a removed server [slow]", () => {
  const settings = () => ({ performance: { raft_multiplier: 10 } });
  const options = { seed: 1, clients: 0, featureNames: ["old-version"], settings };

  // The leader polls the versions every 500 ms, and a poll must closely follow the removal.
  for (const delayMs of [0, 100, 200, 300, 400])
    it(`keeps the log version if the removal is delayed by ${delayMs} ms`, () =>
      runScenario(options, async (world) => {
        const old = world.getAgent(0);
        for (const agent of [...world.agents.slice(1), old]) {
          if (agent !== old) agent.logVersion = undefined;
          const previous = agent.server;
          agent.restart();
          const hasRejoined = () =>
            agent.server !== previous && agent.server?.raft.status().leader !== undefined;
          await expectWithin(world, 60_000, hasRejoined);
        }
        const { raft, state } = world.leader()?.server ?? assert.fail("no leader");
        const { id } = old.server ?? assert.fail("the old server is down");
        const { clusterVersion } = state;
        await world.scheduler.sleep(delayMs);
        world.pause(old, 20_000);
        await raft.changeMembership({ kind: "remove", id });
        await expectWithin(world, 15_000, () => state.clusterVersion > clusterVersion);
        assert.equal(raft.status().peers.length, 1);
      }));
});
