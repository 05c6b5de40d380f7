import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimAgent } from "../world/agent.ts";
import { type Api, select } from "../world/api.ts";
import { addCheckTargets } from "../world/discovery/targets.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const WEB = 'service "web" { policy = "write" }';
const NODES = 'node_prefix "" { policy = "write" }';
const STATUS = "*.Status";
const SWARM = { seed: 1, featureNames: ["workloads", "swarm", "acls"] };

async function put(agent: SimAgent, path: string, body?: unknown, token?: string) {
  const result = await agent.http("PUT", `/v1/${path}`, { body, ...(token && { token }) });
  assert.equal(result.status, 200, result.text);
  return result;
}

async function revoke(api: Api, token: string): Promise<void> {
  await api.delete(`acl/token/${await api.withToken(token).get("acl/token/self", "AccessorID")}`);
}

async function restart(world: AgentWorld, agent: SimAgent, whileOff = async () => {}) {
  agent.stop(false);
  await expectWithin(world, 60_000, () => agent.run === undefined);
  await whileOff();
  agent.start();
  await expectWithin(world, 60_000, () => agent.running !== undefined);
}

/** A client whose own token has only `node:write`, and an application with its own token. */
class Site {
  isHealthy = true;
  settings = {};
  #agentToken = "";

  run(script: (world: AgentWorld, api: Api, client: SimAgent, token: string) => Promise<void>) {
    return runScenario(
      {
        seed: 1,
        servers: 1,
        clients: 1,
        featureNames: ["acls"],
        settings: ({ name }) =>
          name.startsWith("c") && this.#agentToken !== ""
            ? { acl: { tokens: { agent: this.#agentToken } }, ...this.settings }
            : {},
        extendPlatform: ({ agent }, platform) =>
          addCheckTargets(platform, agent.host, (text) =>
            text.includes("web") ? this.isHealthy : undefined,
          ),
      },
      async (world, api) => {
        const client = world.getAgent(1);
        this.#agentToken = (await api.withRules("agent", NODES)).token;
        await restart(world, client);
        await world.scheduler.sleep(5_000);
        await script(world, api, client, (await api.withRules("web", WEB)).token);
      },
    );
  }
}

describe("an agent with only node:write [slow]", () => {
  const web = { Name: "web", Port: 80, Tags: ["a"], Check: { TCP: "web:80", Interval: "1s" } };

  it("reports on an instance whose token was revoked, also after a restart", () => {
    const site = new Site();
    return site.run(async (world, api, client, token) => {
      await put(client, "agent/service/register", web, token);
      await api.expect("health/checks/web", STATUS, ["passing"], 5_000);
      await revoke(api, token);
      site.isHealthy = false;
      await api.expect("health/checks/web", STATUS, ["critical"], 5_000);
      await restart(world, client);
      site.isHealthy = true;
      await api.expect("health/checks/web", STATUS, ["passing"], 10_000);
      await world.scheduler.sleep(180_000);
      await api.expect("internal/ui/overview", "Problems", []);
      await put(client, "agent/service/deregister/web");
      await api.expect("health/checks/web", STATUS, [], 2_000);
    });
  });

  it("removes an instance of its node that it does not know", () =>
    new Site().run(async (_, api, { name: Node, host: Address }) => {
      await api.put("catalog/register", {
        Node,
        Address,
        SkipNodeUpdate: true,
        Service: { Service: "old" },
      });
      await api.expect("catalog/service/old", "length", 0, 130_000);
    }));

  it("cannot add or change an instance, but reports the checks of the stored version", () => {
    const site = new Site();
    return site.run(async (world, api, client, token) => {
      await put(client, "agent/service/register", web, token);
      await api.expect("health/checks/web", STATUS, ["passing"], 5_000);
      const Token = "11111111-1111-1111-1111-111111111111";
      await put(client, "agent/service/register", { ...web, Port: 81, Token });
      await put(client, "agent/service/register", { Name: "db", Token });
      await world.scheduler.sleep(130_000);
      await api.expect("catalog/service/web", "*.ServicePort", [80]);
      await api.expect("catalog/service/db", "length", 0);
      site.isHealthy = false;
      await api.expect("health/checks/web", STATUS, ["critical"], 5_000);
      await api.expect("internal/ui/overview", "Problems.0.Node", client.name);
    });
  });

  it("gives its token no further access through the HTTP API", () =>
    new Site().run(async (_, api, client, token) => {
      await put(client, "agent/service/register", web, token);
      await api.expect("health/checks/web", STATUS, ["passing"], 5_000);
      const own = api.withToken(client.running?.tokens.forAgent ?? "");
      await own.expect(`catalog/node/${client.name}`, "Services", {});
      await own.expect(`health/node/${client.name}`, "*.CheckID", ["serfHealth"]);
      const Check = { CheckID: "service:web", Name: "web", ServiceID: "web", Status: "critical" };
      await own.expectStatus(403, "PUT", "catalog/register", {
        Node: client.name,
        SkipNodeUpdate: true,
        Check,
      });
    }));

  it("returns an instance to the catalog with the token of its next heartbeat", () => {
    const site = new Site();
    site.settings = { leave_on_terminate: true };
    return site.run(async (world, api, client, token) => {
      await put(client, "agent/service/register", { Name: "web", Check: { TTL: "10m" } }, token);
      await api.expect("catalog/service/web", "length", 1, 2_000);
      await revoke(api, token);
      await restart(world, client, () => world.scheduler.sleep(5_000));
      await world.scheduler.sleep(5_000);
      await api.expect("catalog/service/web", "length", 0);
      await put(
        client,
        "agent/check/pass/service:web",
        undefined,
        (await api.withRules("new", WEB)).token,
      );
      await api.expect("health/checks/web", STATUS, ["passing"], 2_000);
    });
  });
});

describe("a node whose name another member has in another letter case [slow]", () => {
  for (const end of ["leaves", "fails"])
    it(`keeps its instances when that member joins and ${end}`, () => {
      let twinName: string | undefined;
      const settings = ({ name }: { name: string }) =>
        twinName && name === "c3" ? { node_name: twinName } : {};
      return runScenario({ seed: 1, servers: 1, clients: 2, settings }, async (world) => {
        const [server, original, twin] = [world.getAgent(0), world.getAgent(1), world.getAgent(2)];
        await put(original, "agent/service/register", { Name: "web" });
        const watch = async (): Promise<void> => {
          for (let step = 0; step < 120; step++) {
            const found = (await server.http("GET", "/v1/health/service/web?passing")).json();
            assert.deepEqual(select(found, "*.Node.Address"), [original.host]);
            await world.scheduler.sleep(500);
          }
        };
        twin.stop(true);
        await expectWithin(world, 60_000, () => twin.run === undefined);
        twin.wipe();
        twinName = original.name.toUpperCase();
        twin.start();
        await watch();
        assert.equal(server.running?.pools?.lan.member(twinName)?.status, "alive");
        if (end === "leaves") twin.stop(true);
        else twin.crash(true);
        await watch();
      });
    });
});

describe("the DNS token of an agent [slow]", () => {
  function run(
    featureNames: string[],
    script: (tools: {
      setInFile(token: string): void;
      setOverHttp(token: string): Promise<string | undefined>;
      reload(): Promise<unknown>;
      restart(): Promise<void>;
      expect(token: string): void;
    }) => Promise<void>,
    acl = {},
  ): Promise<void> {
    let dns = "first";
    const settings = ({ name }: { name: string }) =>
      name.startsWith("c") ? { acl: { ...acl, tokens: { dns } } } : {};
    return runScenario({ seed: 1, servers: 1, clients: 1, featureNames, settings }, (world) => {
      const client = world.getAgent(1);
      return script({
        setInFile(token) {
          dns = token;
        },
        setOverHttp: async (Token) =>
          (await put(client, "agent/token/dns", { Token })).headers["x-kvorum-warning"] as
            | string
            | undefined,
        reload: () => put(client, "agent/reload"),
        restart: () => restart(world, client),
        expect: (token) => assert.equal(client.running?.tokens.forDns, token),
      });
    });
  }

  for (const featureNames of [SWARM.featureNames, ["acls"]])
    it(`is the one that was set last, through reloads and restarts, with ${featureNames}`, () =>
      run(featureNames, async ({ setInFile, setOverHttp, reload, restart, expect }) => {
        assert.equal(await setOverHttp("second"), undefined);
        for (const step of [reload, restart]) {
          await step();
          expect("second");
        }
        for (const apply of [reload, restart]) {
          await setOverHttp("replaced");
          for (const token of ["third", "first"]) {
            setInFile(token);
            await apply();
            expect(token);
            await restart();
            expect(token);
          }
        }
        await setOverHttp("last");
        setInFile("");
        await restart();
        expect("last");
      }));

  it("comes with a warning if it will not survive a restart", () =>
    run(
      ["acls"],
      async ({ setInFile, setOverHttp, reload, restart, expect }) => {
        assert.match((await setOverHttp("second")) ?? "", /will not survive a restart/);
        await reload();
        expect("second");
        await restart();
        expect("first");
        setInFile("third");
        await reload();
        expect("third");
      },
      { enable_token_persistence: false },
    ));
});

describe("a node of a swarm [slow]", () => {
  const NEW_KEY = Buffer.alloc(32, 7).toString("base64");
  const listKeys = (agent: SimAgent) => agent.running?.pools?.lan.ownKeys.join();

  /** Returns the warning of the last step. */
  async function rotateGossipKey(agent: SimAgent): Promise<string> {
    let warning: unknown;
    const old = listKeys(agent);
    for (const [method, Key] of [
      ["POST", NEW_KEY],
      ["PUT", NEW_KEY],
      ["DELETE", old],
    ] as const) {
      const result = await agent.http(method, "/v1/operator/keyring", { body: { Key } });
      assert.equal(result.status, 200, result.text);
      warning = result.headers["x-kvorum-warning"];
    }
    return String(warning);
  }

  for (const [absent, numbers] of [
    ["a worker was", [3]],
    ["the first manager was", [0]],
    ["a manager and a worker were", [1, 3]],
  ] as const)
    it(`gets the gossip key of a rotation during which ${absent} off`, () =>
      runScenario(SWARM, async (world, api) => {
        const agents = numbers.map((number) => world.getAgent(number));
        for (const agent of agents) agent.crash(true);
        await world.scheduler.sleep(120_000);
        const warning = await rotateGossipKey(world.getAgent(2));
        for (const { name } of agents) assert.ok(warning.includes(`"${name}"`), warning);
        for (const agent of agents) agent.start();
        await expectWithin(world, 60_000, () =>
          world.agents.every((each) => listKeys(each) === NEW_KEY),
        );
        await api.expect("agent/members", STATUS, [1, 1, 1, 1, 1], 30_000);
      }));

  it("gets no gossip key after its removal", () =>
    runScenario(SWARM, async (world) => {
      const [manager, worker] = [world.getAgent(0), world.getAgent(3)];
      worker.crash(true);
      await world.scheduler.sleep(60_000);
      assert.equal(
        (await manager.http("DELETE", `/v1/engine/nodes/${worker.name}?force=1`)).status,
        200,
      );
      await rotateGossipKey(manager);
      worker.start();
      await world.scheduler.sleep(120_000);
      assert.doesNotMatch(listKeys(worker) ?? NEW_KEY, new RegExp(NEW_KEY));
    }));

  it("stores the managers that it sees, and forgets one that was demoted", () =>
    runScenario(SWARM, async (world) => {
      const [first, demoted, worker] = [world.getAgent(0), world.getAgent(1), world.getAgent(3)];
      const node = (await first.http("GET", `/v1/engine/nodes/${demoted.name}`)).json();
      const path = `/v1/engine/nodes/${select(node, "ID")}/update?version=${select(node, "Version.Index")}`;
      await first.http("POST", path, { body: { Role: "worker", Availability: "active" } });
      await world.scheduler.sleep(30_000);
      for (const agent of [first, worker]) await restart(world, agent);
      assert.deepEqual(first.running?.config.join.retryJoin, ["10.0.0.3:8301"]);
      assert.deepEqual(worker.running?.config.join.retryJoin, ["10.0.0.1:8301", "10.0.0.3:8301"]);
    }));

  it("keeps the name to which its token is bound if node_name changes", () => {
    let settings = {};
    return runScenario({ ...SWARM, settings: () => settings }, async (world, api) => {
      const worker = world.getAgent(3);
      settings = { node_name: "renamed" };
      await restart(world, worker);
      await world.scheduler.sleep(5_000);
      await put(
        worker,
        "agent/service/register",
        { Name: "web" },
        (await api.withRules("web", WEB)).token,
      );
      await api.expect("catalog/service/web", "*.Node", [worker.name], 5_000);
    });
  });
});
