import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Logger } from "../../../src/lib/platform/index.ts";
import type { ClusterOverview } from "../../../src/model/index.ts";
import type { FeatureRun, WorldAgent } from "../world/interfaces.ts";
import { runScenario } from "./scenario.ts";

async function readOverview(via: WorldAgent): Promise<ClusterOverview> {
  return (await via.http("GET", "/v1/internal/ui/overview")).json();
}

function listProblems({ Problems }: ClusterOverview): string[] {
  return Problems.map(({ Code, Node }) => `${Code} ${Node}`.trim()).sort();
}

function listNotes({ Servers = [] }: ClusterOverview): string[] {
  return Servers.flatMap(({ Name, Notes = [] }) => Notes.map(({ Text }) => `${Name}: ${Text}`));
}

function listWarnings({ RepeatedWarnings = [] }: ClusterOverview): string {
  return RepeatedWarnings.map(({ Text }) => Text).join("\n");
}

describe("the evidence in the status [slow]", () => {
  for (const featureNames of [[], ["swarm", "engine"]])
    it(`is absent when healthy, busy or restarted in turn, with [${featureNames}]`, () =>
      runScenario({ seed: 1, clients: 1, featureNames }, async (world) => {
        const watch = async (via: WorldAgent, seconds: number, pauseMs = 0): Promise<void> => {
          for (let elapsed = 0; elapsed < seconds; elapsed += 2) {
            if (pauseMs > 0) for (const agent of world.agents) world.pause(agent, pauseMs);
            await world.scheduler.sleep(2_000);
            await via.http("PUT", "/v1/kv/a");
            assert.deepEqual((await readOverview(via)).RepeatedWarnings, undefined);
          }
        };
        await watch(world.getAgent(0), 60);
        await watch(world.getAgent(0), 40, 1_300);
        for (const agent of world.agents) {
          const observer = world.agents.findLast((other) => other !== agent) ?? assert.fail();
          agent.stop(false);
          await watch(observer, 8);
          agent.start();
          await watch(observer, 20);
          const overview = await readOverview(observer);
          assert.deepEqual([listProblems(overview), overview.Servers], [[], undefined]);
        }
      }));

  it("is absent for missing keys, conflicts, lock contention and destroyed sessions", () =>
    runScenario({ seed: 1, clients: 1 }, async (world) => {
      const client = world.getAgent(3);
      const createSession = async (): Promise<string> =>
        (await client.http("PUT", "/v1/session/create")).json<{ ID: string }>().ID;
      await client.http("PUT", `/v1/kv/lock?acquire=${await createSession()}`);
      await client.http("PUT", "/v1/kv/a?cas=invalid");
      for (let round = 0; round < 12; round++) {
        const session = await createSession();
        await client.http("GET", "/v1/kv/missing");
        await client.http("PUT", "/v1/kv/lock?cas=0");
        await client.http("PUT", `/v1/kv/lock?acquire=${session}`);
        await client.http("PUT", `/v1/session/destroy/${session}`);
        await world.scheduler.sleep(5_000);
        assert.deepEqual(listWarnings(await readOverview(client)), "");
      }
    }));

  it("names invalid requests, lost heartbeats and sessions that keep expiring", () =>
    runScenario({ seed: 1, clients: 1 }, async (world, api) => {
      const client = world.getAgent(3);
      for (let round = 0; round < 12; round++) {
        await api.put("session/create", { Node: client.name, Name: "worker", TTL: "10s" });
        await client.http("PUT", "/v1/kv/a?cas=invalid");
        await client.http("PUT", "/v1/agent/check/pass/gone");
        await world.scheduler.sleep(5_000);
      }
      const texts = listWarnings(await readOverview(world.getAgent(0)));
      assert.match(texts, new RegExp(`Session TTL expired.* node=${client.name} name=worker`));
      assert.match(texts, /Request error: method=PUT path=\/v1\/kv\/a /);
      assert.match(texts, /Request error: method=PUT path=\/v1\/agent\/check\/pass\/gone /);
    }));

  it("names a client whose token is refused, on the servers and on that client", () =>
    runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world) => {
      const client = world.getAgent(3);
      const Token = "00000000-0000-4000-8000-000000000bad";
      await client.http("PUT", "/v1/agent/token/agent", { body: { Token } });
      await world.scheduler.sleep(120_000);
      const onServer = listWarnings(await readOverview(world.getAgent(0)));
      assert.match(onServer, new RegExp(`Refused a call.* agent=${client.name} .*ACL not found`));
      const onClient = listWarnings(await readOverview(client));
      assert.match(onClient, /Failed to (update|sync).*ACL not found/);
      assert.doesNotMatch(onServer + onClient, new RegExp(Token));
    }));

  it("tells a client that is cut off from one that is stopped", () =>
    runScenario({ seed: 1, clients: 2 }, async (world) => {
      const [cut, stopped] = [world.getAgent(3), world.getAgent(4)];
      using _partition = world.partition([cut], [...world.servers, stopped]);
      stopped.stop(false);
      await world.scheduler.sleep(60_000);
      const { NodeNotes = [] } = await readOverview(world.getAgent(0));
      assert.deepEqual(NodeNotes.map(({ Name, Note }) => `${Name} ${Note.Code}`).sort(), [
        `${cut.name} node-address-silent`,
        `${stopped.name} node-port-closed`,
      ]);
    }));

  it("advises restarting a frozen agent, and starting a stopped one", () =>
    runScenario({ seed: 1, clients: 2 }, async (world) => {
      const [server, client, stopped] = [world.getAgent(2), world.getAgent(3), world.getAgent(4)];
      world.pause(server, 100_000);
      world.pause(client, 100_000);
      stopped.stop(false);
      await world.scheduler.sleep(90_000);
      const { Problems } = await readOverview(world.getAgent(0));
      const advice = Problems.map(({ Node, Remedies = [] }) => `${Node} ${Remedies[0]?.Code}`);
      assert.deepEqual(
        advice.sort(),
        [
          `${server.name} fix-restart-node`,
          `${client.name} fix-restart-node`,
          `${stopped.name} fix-start-node`,
        ].sort(),
      );
    }));

  it("has a warning of servers and clients once, for those who may read their logs", () => {
    const loggers = new Map<string, Logger>();
    const extendPlatform: FeatureRun["extendPlatform"] = ({ agent }, { log }) => {
      loggers.set(agent.name, log.logger);
      return {};
    };
    const settings = () => ({ disable_coordinates: true });
    const options = { seed: 1, clients: 1, featureNames: ["acls"], settings, extendPlatform };
    return runScenario(options, async (world, api) => {
      const [server, client] = [world.getAgent(0), world.getAgent(3)];
      const rules = `operator = "read" node_prefix "" { policy = "read" }`;
      const reader = await api.withRules(
        "one",
        `${rules} agent "${client.name}" { policy = "read" }`,
      );
      await world.scheduler.sleep(20_000);
      const index = server.server?.raft.status().lastLogIndex ?? assert.fail();
      for (let second = 0; second < 40; second++) {
        for (const logger of loggers.values()) logger.warn("Unforeseen", { error: `${second}` });
        await world.scheduler.sleep(1_000);
      }
      const { Problems, RepeatedWarnings = [] } = await readOverview(server);
      assert.deepEqual(Problems, []);
      assert.deepEqual(
        RepeatedWarnings.map(({ NodeCount, Nodes, Text }) => [NodeCount, Nodes[0]?.Count, Text]),
        [[4, 40, "main: Unforeseen: error=39"]],
      );
      const limited = (await reader.get("internal/ui/overview")) as ClusterOverview;
      assert.deepEqual(
        limited.RepeatedWarnings?.[0]?.Nodes.map(({ Name }) => Name),
        [client.name],
      );
      assert.equal(server.server?.raft.status().lastLogIndex, index);
      await world.scheduler.sleep(60_000);
      assert.equal((await readOverview(server)).RepeatedWarnings, undefined);
    });
  });

  it("blames gossip, on every server, for one that has another gossip key", () => {
    let outdated: WorldAgent | undefined;
    const settings = (agent: WorldAgent) => ({
      encrypt: Buffer.alloc(32, agent === outdated ? 1 : 2).toString("base64"),
      disable_keyring_file: true,
    });
    return runScenario({ seed: 1, clients: 0, settings }, async (world) => {
      outdated = world.servers.find((server) => server !== world.leader()) ?? assert.fail();
      outdated.restart();
      await world.scheduler.sleep(75_000);
      for (const server of world.servers) {
        const overview = await readOverview(server);
        // The key also admits a server to Raft.
        const problem: string =
          server === outdated ? "no-leader" : `server-unhealthy ${outdated.name}`;
        assert.deepEqual(listProblems(overview), [problem]);
        assert.doesNotMatch(JSON.stringify(overview.Problems), /kvorum recover/);
        assert.ok(overview.Nodes.every(({ Condition }) => Condition !== "down"));
        const texts = overview.RepeatedWarnings?.map(({ Text }) => Text).join("\n") ?? "";
        assert.match(texts, /from=[\d.:]+ \(s\d\) .*could decrypt/);
      }
    });
  });

  it("names a cut link, and the leader beyond it", () =>
    runScenario({ seed: 1, clients: 0 }, async (world) => {
      const leader = world.leader() ?? assert.fail();
      const [cut, other] = world.servers.filter((server) => server !== leader);
      assert.ok(cut && other);
      const partition = world.partition([cut], [leader]);
      await world.scheduler.sleep(60_000);
      const overview = await readOverview(cut);
      assert.equal(overview.Quorum.Leader, leader.name);
      assert.deepEqual(listProblems(overview), ["health-unknown", `server-unhealthy ${cut.name}`]);
      const notes = listNotes(await readOverview(other)).join();
      assert.match(notes, new RegExp(`${cut.name}: It cannot reach ${leader.name}: `));
      partition[Symbol.dispose]();
      await world.scheduler.sleep(30_000);
      assert.deepEqual(listNotes(await readOverview(other)), []);
    }));

  it("names the server whose clock is wrong, even on that server", () => {
    let wrong: WorldAgent | undefined;
    const extendPlatform: FeatureRun["extendPlatform"] = ({ agent }, { clock }) => ({
      clock: new Proxy(clock, {
        get: (_, key) => {
          if (key === "wall" && agent === wrong) return () => clock.wall() + 300_000;
          const value: unknown = Reflect.get(clock, key);
          return typeof value === "function" ? value.bind(clock) : value;
        },
      }),
    });
    return runScenario({ seed: 1, clients: 0, extendPlatform }, async (world) => {
      wrong = world.getAgent(1);
      for (const server of world.servers)
        assert.deepEqual(listNotes(await readOverview(server)), [
          `${wrong.name}: Its clock is 300 s ahead of the other servers`,
        ]);
    });
  });
});
