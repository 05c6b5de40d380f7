import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { findKeyFile } from "../disk/key-file.ts";
import { type Api, select } from "../world/api.ts";
import type { FeatureRun, WorldAgent } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";
import { runScenario } from "./scenario.ts";

const WITHIN_MS = 60_000;
const HANG_MS = 100_000;

function listServers(world: AgentWorld) {
  const leader = world.servers.find((server) => server === world.leader());
  const [first, second] = world.servers.filter((server) => server !== leader);
  assert.ok(leader && first && second);
  return { leader, first, second };
}

async function readOverview(via: WorldAgent): Promise<ClusterOverview> {
  return (await via.http("GET", "/v1/internal/ui/overview")).json();
}

/** Waits for a failure tolerance, and for exactly these problems as `CODE NODE`. */
async function expectStatus(
  world: AgentWorld,
  via: WorldAgent,
  tolerance: number,
  ...problems: readonly string[]
): Promise<ClusterOverview> {
  const expected = [tolerance, ...problems.toSorted()].join();
  let actual = "";
  await world.until(async () => {
    await world.scheduler.sleep(900);
    const { Quorum, Problems } = await readOverview(via);
    actual = [
      Quorum.FailureTolerance,
      ...Problems.map(({ Code, Node }) => `${Code} ${Node}`.trim()).sort(),
    ].join();
    return actual === expected;
  }, WITHIN_MS);
  assert.equal(actual, expected);
  return readOverview(via);
}

function run(script: (world: AgentWorld, api: Api) => Promise<void>, servers = 3): Promise<void> {
  const settings = () => ({ autopilot: { cleanup_dead_servers: true } });
  return runScenario({ seed: 1, servers, clients: 0, settings }, async (world, api) => {
    await expectStatus(world, world.getAgent(0), (servers - 1) / 2);
    await script(world, api);
  });
}

describe("the store's health [slow]", () => {
  it("does not count a server whose disk hangs, and keeps the dead server that can end the outage", () =>
    run(async (world, api) => {
      const { leader, first, second } = listServers(world);
      first.disk.slowMs = HANG_MS;
      await api.put("kv/a", "1");
      const hung = `server-unhealthy ${first.name}`;
      const { Problems } = await expectStatus(world, second, 0, hung);
      assert.match(Problems[0]?.Message ?? "", /disk/);
      await api.expect("operator/autopilot/state", "FailureTolerance", 0);
      second.crash(false);
      await world.scheduler.sleep(30_000);
      await expectStatus(
        world,
        leader,
        0,
        "commits-stalled",
        hung,
        `server-unhealthy ${second.name}`,
      );
      second.start();
      await expectStatus(world, leader, 0, hung);
      first.disk.slowMs = 0;
      await expectStatus(world, leader, 1);
    }));

  it("does not call a running agent down because no leader can record its return", () =>
    runScenario({ seed: 1, servers: 3, clients: 1 }, async (world) => {
      const { leader, first, second } = listServers(world);
      const client = world.getAgent(3);
      await expectStatus(world, leader, 1);
      client.crash(false);
      await expectStatus(world, leader, 1, `node-down ${client.name}`);
      for (const server of [first, second]) server.crash(false);
      client.start();
      const unhealthy = [first, second].map(({ name }) => `server-unhealthy ${name}`);
      await expectStatus(world, leader, 0, "no-leader", ...unhealthy);
      for (const server of [first, second]) server.start();
    }));

  it("is unknown while a new leader has no evidence about a server", () =>
    run(async (world, api) => {
      const { first, second } = listServers(world);
      first.disk.slowMs = HANG_MS;
      await api.expectStatus(200, "POST", `operator/raft/transfer-leader?id=${second.id}`);
      await expectStatus(world, second, 0, "health-unknown");
      await expectStatus(world, second, 0, `server-unhealthy ${first.name}`);
    }));

  it("is not OK on a follower whose leader does not answer", () =>
    run(async (world) => {
      const { leader, first } = listServers(world);
      world.pause(leader, 10_000);
      const { Problems } = await readOverview(first);
      assert.ok(Problems.some(({ Code }) => Code === "health-unknown"));
    }));

  it("warns of a removed server through restarts and a restore, but not once it leaves on purpose", () =>
    run(async (world, api) => {
      const { leader, first, second } = listServers(world);
      const { body } = await api.send("GET", "snapshot");
      first.crash(true);
      const lost = `redundancy-lost ${first.name}`;
      await expectStatus(world, second, 1, lost);
      assert.equal((await leader.http("PUT", "/v1/snapshot", { body })).status, 200);
      await expectStatus(world, second, 1, lost);
      for (const server of world.servers) if (server !== first) server.restart();
      await world.scheduler.sleep(20_000);
      await expectStatus(world, second, 1, lost);
      first.start();
      await expectStatus(world, second, 2);
      first.stop(true);
      await expectStatus(world, second, 1);
    }, 5));

  it("regains its quorum when the first of two failed servers returns", () =>
    run(async (world) => {
      const { leader, first, second } = listServers(world);
      first.crash(true);
      await world.scheduler.sleep(40_000);
      second.crash(true);
      first.start();
      const isWritable = async () => (await leader.http("PUT", "/v1/kv/key")).status === 200;
      assert.ok(await world.until(isWritable, WITHIN_MS));
    }));

  for (const cleansUp of [true, false])
    it(`warns after a dead manager is demoted and removed, ${cleansUp ? "with" : "without"} autopilot`, () => {
      const featureNames = ["swarm", "engine"];
      const settings = () => ({ autopilot: { cleanup_dead_servers: cleansUp } });
      return runScenario({ seed: 1, clients: 0, featureNames, settings }, async (world) => {
        const { leader, first } = listServers(world);
        await expectStatus(world, leader, 1);
        first.crash(true);
        await world.scheduler.sleep(WITHIN_MS);
        const path = `/v1/engine/nodes/${first.name}`;
        const { Version } = (await leader.http("GET", path)).json<{ Version: { Index: number } }>();
        const body = { Role: "worker", Availability: "active" };
        await leader.http("POST", `${path}/update?version=${Version.Index}`, { body });
        await world.until(
          async () => (await leader.http("DELETE", path)).status === 200,
          WITHIN_MS,
        );
        const { Problems } = await expectStatus(world, leader, 0, `redundancy-lost ${first.name}`);
        assert.equal(Problems[0]?.Remedies?.[0]?.Code, "fix-add-server");
        await leader.http("DELETE", `/v1/operator/raft/peer?id=${first.id}`);
        await expectStatus(world, leader, 0);
      });
    });

  it("warns while an agent could not start again with its key file", () =>
    runScenario(
      { seed: 1, servers: 1, clients: 0, featureNames: ["encryption"] },
      async (world) => {
        const agent = world.getAgent(0);
        const file = agent.disk.tree.getFile(findKeyFile(agent.disk));
        const original = Buffer.from(file.content);
        for (const [text, expected] of [
          ["????", /not a valid key/],
          ["AAAA", /no key in .* can decrypt/],
        ] as const) {
          file.write(Buffer.from(text), 0);
          const { Problems } = await expectStatus(
            world,
            agent,
            0,
            `encryption-failing ${agent.name}`,
          );
          assert.match(Problems[0]?.Message ?? "", expected);
          file.write(original, 0);
          await expectStatus(world, agent, 0);
        }
      },
    ));

  it("warns of each lost server until the operator accepts the size", () =>
    run(async (world) => {
      const { leader, first, second } = listServers(world);
      const accept = async ({ id }: WorldAgent) =>
        (await leader.http("DELETE", `/v1/operator/raft/peer?id=${id}`)).status;
      for (const server of [first, second]) server.crash(true);
      await expectStatus(
        world,
        leader,
        1,
        `redundancy-lost ${first.name}`,
        `redundancy-lost ${second.name}`,
      );
      first.start();
      await expectStatus(world, leader, 1, `redundancy-lost ${second.name}`);
      assert.equal(await accept(second), 200);
      await expectStatus(world, leader, 1);
      assert.equal(await accept(second), 500);
    }, 5));

  it("says why the other servers cannot be reached when there is no leader", () =>
    run(async (world) => {
      const { leader, first, second } = listServers(world);
      for (const server of [first, second]) server.crash(false);
      await world.scheduler.sleep(15_000);
      const [problem] = (await readOverview(leader)).Problems;
      assert.match(problem?.Message ?? "", new RegExp(`${first.name}: .*refused`, "i"));
      assert.equal(problem?.Remedies?.[0]?.Code, "fix-check-isolation");
    }));

  it("names each stalled disk, and shows every server's log, when there is no leader", () =>
    run(async (world) => {
      const { leader, first, second } = listServers(world);
      using _first = first.disk.hang();
      using _second = second.disk.hang();
      await leader.http("PUT", "/v1/kv/a", { timeoutMs: 1_000 });
      leader.crash(false);
      leader.start();
      await world.scheduler.sleep(30_000);
      const stalled = [first, second].map(({ name }) => `disk-stalled ${name}`);
      const { Survey = [] } = await expectStatus(world, leader, 0, "no-leader", ...stalled);
      assert.deepEqual(
        Survey.map(({ Name, State }) => [Name, State?.Epoch, State?.LastIndex]),
        world.servers.map(({ name, server }) => {
          const status = server?.raft.status();
          return [name, status?.configuration.epoch, status?.lastLogIndex];
        }),
      );
    }));

  it("dates an outage from its start, even on a server that has restarted since", () =>
    run(async (world) => {
      const [restarted = assert.fail(), _survivor, ...lost] = world.servers;
      for (const server of lost) server.crash(false);
      await world.scheduler.sleep(120_000);
      restarted.restart();
      await world.scheduler.sleep(15_000);
      const { Now, Problems, Survey } = await readOverview(restarted);
      const outage = Problems.find(({ Code }) => Code === "no-leader") ?? assert.fail();
      assert.ok(Now - outage.Since > 120_000);
      assert.equal(outage.MayBeOlder, undefined);
      assert.equal(Survey?.filter(({ State }) => State === undefined).length, lost.length);
    }, 5));

  it("dates stalled commits from their start, although nothing asked earlier", () =>
    run(async (world) => {
      const { leader, first, second } = listServers(world);
      using _first = first.disk.hang();
      using _second = second.disk.hang();
      await leader.http("PUT", "/v1/kv/a", { timeoutMs: 1_000 });
      await world.scheduler.sleep(60_000);
      const { Now, Problems } = await readOverview(first);
      const stall = Problems.find(({ Code }) => Code === "commits-stalled") ?? assert.fail();
      assert.ok(Math.abs(Now - stall.Since - 60_000) < 5_000);
    }));

  it("warns of slow disks, with a client's slow writes as their effect", () =>
    runScenario({ seed: 1, servers: 3, clients: 1 }, async (world) => {
      const client = world.getAgent(3);
      await expectStatus(world, client, 1);
      for (const { disk } of world.servers) disk.slowMs = 2_000;
      for (const end = world.scheduler.now + 45_000; world.scheduler.now < end; )
        await client.http("PUT", "/v1/kv/a");
      const slow = world.servers.map(({ name }) => `disk-slow ${name}`);
      const { Problems } = await expectStatus(world, client, 1, ...slow);
      assert.ok(Problems.every(({ Severity }) => Severity === "warning"));
      const effects = Problems.flatMap(({ Effects = [] }) => Effects);
      assert.deepEqual(
        effects.map(({ Code, Node }) => [Code, Node]),
        [["api-degraded", client.name]],
      );
      for (const { disk } of world.servers) disk.slowMs = 0;
      await expectStatus(world, client, 1);
    }));

  it("warns of a former leader that runs only a tenth of the time", () =>
    run(async (world) => {
      const { leader, first } = listServers(world);
      for (let second = 0; second < 30; second++) {
        world.pause(leader, 900);
        await world.scheduler.sleep(1_000);
      }
      const { Problems } = await expectStatus(world, first, 1, `agent-starved ${leader.name}`);
      assert.equal(Problems[0]?.Severity, "warning");
      await expectStatus(world, first, 1);
    }));

  it("raises no alarm on busy machines, whose callers block and make mistakes", () =>
    run(async (world) => {
      const { first } = listServers(world);
      for (let round = 0; round < 20; round++) {
        for (const server of world.servers) world.pause(server, 400);
        await first.http("GET", "/v1/kv/a?index=999999&wait=2s");
        const { status } = await first.http("PUT", "/v1/kv/a?acquire=unknown");
        assert.equal(status, 500);
        assert.deepEqual((await readOverview(first)).Problems, []);
      }
    }));

  it("raises no alarm during a rolling restart on slow disks", () =>
    run(async (world) => {
      for (const { disk } of world.servers) disk.slowMs = 100;
      for (const server of world.servers) {
        server.restart();
        for (let second = 0; second < 15; second++) {
          await world.scheduler.sleep(1_000);
          const leader = world.leader();
          if (leader === undefined || leader === server) continue;
          await leader.http("PUT", "/v1/kv/a", { body: `${second}` });
          const { Problems } = await readOverview(leader);
          assert.deepEqual(
            Problems.filter(({ Code }) => Code !== "health-unknown"),
            [],
          );
        }
      }
    }));

  it("is not critical while nodes without tasks restart slowly, but is if one stays away", () =>
    runScenario({ seed: 1, clients: 0, featureNames: ["swarm", "engine"] }, async (world) => {
      const listCritical = async (stopped: WorldAgent, seconds: number) => {
        const observer = world.agents.find((other) => other !== stopped) ?? assert.fail();
        const codes = new Set<string>();
        for (let sample = 0; sample < 4 * seconds; sample++) {
          for (const { Code, Severity } of (await readOverview(observer)).Problems)
            if (Severity === "critical") codes.add(Code);
          await world.scheduler.sleep(250);
        }
        return [...codes];
      };
      for (const agent of world.agents) {
        await expectStatus(world, agent, 1);
        agent.stop(false);
        assert.deepEqual(await listCritical(agent, 25), []);
        agent.start();
        assert.deepEqual(await listCritical(agent, 10), []);
      }
      await expectStatus(world, world.getAgent(0), 1);
      world.getAgent(0).stop(false);
      assert.deepEqual(await listCritical(world.getAgent(0), 60), ["node-down"]);
    }));

  it("writes nothing in an idle cluster", () =>
    runScenario({ seed: 1, settings: () => ({ disable_coordinates: true }) }, async (world) => {
      const { leader, first } = listServers(world);
      await world.scheduler.sleep(20_000);
      const index = leader.server?.raft.status().lastLogIndex ?? assert.fail();
      await world.scheduler.sleep(30_000);
      await expectStatus(world, first, 1);
      assert.equal(leader.server?.raft.status().lastLogIndex, index);
    }));

  it("names a node that gossip reaches, but whose calls fail", () => {
    let isBlocked = false;
    const extendPlatform: FeatureRun["extendPlatform"] = (_run, { network }) => ({
      network: {
        ...network,
        connect: (address, ...rest) =>
          network.connect(isBlocked ? address.replace(":8300", ":1") : address, ...rest),
      },
    });
    return runScenario({ seed: 1, servers: 1, clients: 1, extendPlatform }, async (world) => {
      const [server, client] = [world.getAgent(0), world.getAgent(1)];
      isBlocked = true;
      client.restart();
      const { Nodes } = await expectStatus(world, server, 0, `calls-failing ${client.name}`);
      assert.equal(Nodes.find(({ Name }) => Name === client.name)?.Condition, "degraded");
      isBlocked = false;
      await expectStatus(world, server, 0);
    });
  });
});

describe("an agent's own reports [slow]", () => {
  it("name only the node whose UDP is blocked, even without coordinates", () => {
    let blocked: WorldAgent | undefined;
    const extendPlatform: FeatureRun["extendPlatform"] = ({ agent }, { network }) => ({
      network: {
        ...network,
        bindDatagrams: (address, handlers) =>
          network.bindDatagrams(address, {
            ...handlers,
            onMessage: (bytes, from) => {
              if (agent !== blocked) handlers.onMessage(bytes, from);
            },
          }),
      },
    });
    const settings = () => ({ disable_coordinates: true });
    return runScenario(
      { seed: 1, servers: 1, clients: 2, settings, extendPlatform },
      async (world) => {
        const server = world.getAgent(0);
        await expectStatus(world, server, 0);
        blocked = world.getAgent(1);
        await world.scheduler.sleep(60_000);
        const { Problems } = await expectStatus(
          world,
          server,
          0,
          `background-job-failing ${blocked.name}`,
        );
        assert.match(Problems[0]?.Message ?? "", /Allow UDP on port 8301/);
        assert.match(
          Problems[0]?.Message ?? "",
          new RegExp(`advertise_addr.* ${blocked.host}:8301$`),
        );
        blocked = undefined;
        await expectStatus(world, server, 0);
      },
    );
  });

  it("give the error of DNS lookups whose token does not exist", () =>
    runScenario({ seed: 1, servers: 1, clients: 1, featureNames: ["acls"] }, async (world) => {
      const client = world.getAgent(1);
      await expectStatus(world, client, 0);
      const body = { Token: "deleted" };
      assert.equal((await client.http("PUT", "/v1/agent/token/dns", { body })).status, 200);
      for (let second = 0; second < 30; second++) {
        await client.dns("web.service.consul", "A");
        await world.scheduler.sleep(1_000);
      }
      const { Problems } = await expectStatus(world, client, 0, `api-degraded ${client.name}`);
      assert.match(Problems[0]?.Message ?? "", /^100% .*DNS lookup: .*ACL not found/);
    }));
});

/** Sends requests once a second for 40 s. */
async function keepRequesting(world: AgentWorld, send: () => Promise<unknown>): Promise<void> {
  for (let second = 0; second < 40; second++) {
    await send();
    await world.scheduler.sleep(1_000);
  }
}

async function setAgentToken(agent: WorldAgent, name: string, Token: string): Promise<void> {
  const { status } = await agent.http("PUT", `/v1/agent/token/${name}`, { body: { Token } });
  assert.equal(status, 200);
}

/** Runs a server and a client with ACLs. The client has the services `web` and `db`. */
function runWithAcls(script: (world: AgentWorld, api: Api) => Promise<void>): Promise<void> {
  const options = { seed: 1, servers: 1, clients: 1, featureNames: ["acls"] };
  return runScenario(options, async (world, api) => {
    for (const Name of ["web", "db"])
      await world.getAgent(1).http("PUT", "/v1/agent/service/register", { body: { Name } });
    await expectStatus(world, world.getAgent(0), 0);
    await script(world, api);
  });
}

describe("each kind of request [slow]", () => {
  const ALL_NODES = 'node_prefix "" { policy = "read" }';
  const WEB = 'service "web" { policy = "read" }';

  it("is reported if it always fails, although most other requests succeed", () =>
    runScenario({ seed: 1, servers: 1, clients: 1 }, async (world) => {
      const [server, client] = [world.getAgent(0), world.getAgent(1)];
      const register = () =>
        client.http("PUT", "/v1/agent/service/register", { body: { Name: "web" } });
      client.disk.full = true;
      await keepRequesting(world, async () => {
        for (let count = 0; count < 20; count++) await client.http("GET", "/v1/kv/a");
        assert.equal((await register()).status, 500);
      });
      const { Problems } = await expectStatus(world, server, 0, `api-degraded ${client.name}`);
      assert.match(Problems[0]?.Message ?? "", /^100% .*PUT \/v1\/agent\/service\/register: /);
      client.disk.full = false;
      await keepRequesting(world, register);
      assert.deepEqual((await readOverview(server)).Problems, []);
    }));

  for (const [title, rules, lacks] of [
    ["the anonymous token", undefined, "service"],
    ["a token without nodes", WEB, "node"],
    ["a token with only other nodes", `${WEB} node "other" { policy = "read" }`, "node"],
  ] as const)
    it(`is reported if ${title} empties DNS answers, on a server and a client`, () =>
      runWithAcls(async (world, api) => {
        const token = rules === undefined ? "" : (await api.withRules("dns", rules)).token;
        const lookUp = () =>
          Promise.all(world.agents.map((agent) => agent.dns("web.service.consul", "A")));
        for (const agent of world.agents) await setAgentToken(agent, "dns", token);
        await keepRequesting(world, lookUp);
        const expected = world.agents.map(({ name }) => `api-degraded ${name}`);
        const { Problems } = await expectStatus(world, world.getAgent(0), 0, ...expected);
        for (const { Message } of Problems)
          assert.match(Message, new RegExp(`lacks ${lacks}:read; see acl.tokens.dns`));
        for (const agent of world.agents) await setAgentToken(agent, "dns", api.token);
        await keepRequesting(world, lookUp);
        assert.deepEqual((await readOverview(world.getAgent(0))).Problems, []);
      }));

  for (const name of ["web.service.consul", "s1.node.consul", "web.query.consul"])
    it(`is reported if a server looks up ${name} with a token that has expired`, () =>
      runWithAcls(async (world, api) => {
        const server = world.getAgent(0);
        await api.expectStatus(200, "POST", "query", { Name: "web", Service: { Service: "web" } });
        const token = await api.put("acl/token", { ExpirationTTL: "1h" });
        await setAgentToken(server, "dns", String(select(token, "SecretID")));
        world.scheduler.skippedMs += 86_400_000;
        await keepRequesting(world, () => server.dns(name, "A"));
        const expected = [`api-degraded ${server.name}`, "token-expired"];
        const { Problems } = await expectStatus(world, server, 0, ...expected);
        const [cause, effect] = Problems.map(({ Message }) => Message);
        assert.match(cause ?? "", /it is the dns token of s1/);
        assert.match(effect ?? "", /ACL not found/);
      }));

  it("raises no alarm for callers' mistakes, or for names that a site hides from DNS", () =>
    runWithAcls(async (world, api) => {
      const rules = `${ALL_NODES} service_prefix "web" { policy = "read" }`;
      const { token } = await api.withRules("dns", rules);
      for (const agent of world.agents) await setAgentToken(agent, "dns", token);
      await keepRequesting(world, async () => {
        for (const agent of world.agents) {
          for (const name of ["db.service", "web2.service", "x.web.service", "x.node", "x.query"])
            await agent.dns(`${name}.consul`, "A");
          await agent.http("GET", "/v1/kv/missing");
          await agent.http("PUT", "/v1/kv/a", { token: "wrong" });
          await agent.http("DELETE", "/v1/kv/a", { token });
          await agent.http("GET", "/v1/health/service/web?filter=(");
          for (const path of ["txn", "session/create", "catalog/register", "agent/check/pass/x"])
            await agent.http("PUT", `/v1/${path}`, { body: "{" });
        }
        assert.deepEqual((await readOverview(world.getAgent(0))).Problems, []);
      });
    }));
});

describe("a failing catalog sync [slow]", () => {
  for (const [index, role] of ["leader", "follower", "client"].entries())
    it(`names a ${role} whose agent token was deleted`, () =>
      runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
        const { leader, first, second } = listServers(world);
        const agent = [leader, first, world.getAgent(3)][index] ?? assert.fail();
        const { token } = await api.withRules("agent", 'node_prefix "" { policy = "write" }');
        await setAgentToken(agent, "agent", token);
        await expectStatus(world, second, 1);
        const accessor = await api.withToken(token).get("acl/token/self", "AccessorID");
        await api.delete(`acl/token/${accessor}`);
        // The next full sync is up to two minutes away, and two retries take up to one more.
        await world.scheduler.sleep(180_000);
        for (const via of [second, agent]) {
          const failing = `background-job-failing ${agent.name}`;
          const { Problems } = await expectStatus(world, via, 1, failing);
          assert.match(Problems[0]?.Message ?? "", /catalog sync.*ACL not found/);
        }
      }));
});

describe("a dead client agent [slow]", () => {
  it("remains one problem after all servers have restarted", () =>
    runScenario({ seed: 1, clients: 1 }, async (world) => {
      const client = world.getAgent(3);
      for (const Name of ["web", "db"])
        await client.http("PUT", "/v1/agent/service/register", { body: { Name } });
      client.crash(false);
      await expectStatus(world, world.getAgent(0), 1, `node-down ${client.name}`);
      const { servers } = world;
      for (const server of servers) server.crash(false);
      await world.scheduler.sleep(5_000);
      for (const server of servers) server.start();
      await world.scheduler.sleep(180_000);
      await expectStatus(world, world.getAgent(0), 1, `node-down ${client.name}`);
    }));
});
