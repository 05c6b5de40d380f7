import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Check } from "../../../src/model/index.ts";
import type { Api } from "../world/api.ts";
import { checkDnsThroughOutage, OUTAGES } from "../world/discovery/last-answers.ts";
import { addCheckTargets } from "../world/discovery/targets.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

describe("DNS on a client agent", () => {
  for (const outage of OUTAGES)
    it(`keeps answering with ACLs while the servers are ${outage} [slow]`, () =>
      runScenario({ seed: 1, featureNames: ["acls"] }, (_, api) =>
        checkDnsThroughOutage(api, outage),
      ));
});

const NodeMeta = { "external-node": "true" };
const IDS = Array.from({ length: 8 }, (_, at) => `db-${at}`);

/** One server, and two clients that check the services of an external node. */
class Site {
  isHealthy = true;
  /** The agent and the target of each run. */
  readonly runs = new Set<string>();

  run(script: (world: AgentWorld, api: Api) => Promise<void>): Promise<void> {
    return runScenario(
      {
        seed: 1,
        servers: 1,
        featureNames: ["acls"],
        settings: ({ name }) => ({
          enable_external_checks: name.startsWith("c"),
          enable_script_checks: true,
        }),
        extendPlatform: ({ agent }, platform) =>
          addCheckTargets(platform, agent.host, (text) => {
            if (!text.includes("db-")) return undefined;
            this.runs.add(`${agent.name} ${text}`);
            return this.isHealthy;
          }),
      },
      async (world, api) => {
        for (const id of IDS) await register(api, id, { TCP: `${id}:80` });
        await this.setHealth(world, true, 5_000);
        await world.scheduler.sleep(5_000);
        await script(world, api);
      },
    );
  }

  setHealth(world: AgentWorld, isHealthy: boolean, withinMs: number): Promise<void> {
    this.isHealthy = isHealthy;
    const status = isHealthy ? "passing" : "critical";
    return expectWithin(world, withinMs, () =>
      IDS.every((id) => findCheck(world, id)?.status === status),
    );
  }
}

function register(api: Api, id: string, definition: object, Service = "db"): Promise<unknown> {
  return api.put("catalog/register", {
    Node: "a-host",
    Address: "10.9.9.9",
    NodeMeta,
    Service: { ID: id, Service },
    Check: { CheckID: id, ServiceID: id, Definition: { Interval: "1s", ...definition } },
  });
}

function findCheck(world: AgentWorld, id: string): Check | undefined {
  return world.leader()?.server?.state.health.findCheck("a-host", id);
}

const OVERVIEW = "internal/ui/overview";
const WITHOUT_DB = 'node_prefix "" { policy = "write" } service "cache" { policy = "write" }';
const WITH_DB = `${WITHOUT_DB} service "db" { policy = "write" }`;

/** Gives both clients a token with a new policy, which has the given name. */
async function setTokens(api: Api, type: string, policy: string, rules: string): Promise<void> {
  const { token: Token } = await api.withRules(policy, rules);
  for (const agent of api.world.agents.slice(1)) {
    const { status } = await agent.http("PUT", `/v1/agent/token/${type}`, { body: { Token } });
    assert.equal(status, 200);
  }
}

describe("external checks", () => {
  for (const type of ["agent", "external_checks"])
    it(`resume within seconds after the ${type} token is replaced [slow]`, () => {
      const site = new Site();
      return site.run(async (world, api) => {
        await setTokens(api, type, "without", WITHOUT_DB);
        await world.scheduler.sleep(65_000);
        await setTokens(api, type, "with", WITH_DB);
        await site.setHealth(world, false, 8_000);
      });
    });

  it("are a problem while the agents' policy omits their service [slow]", () => {
    const site = new Site();
    return site.run(async (world, api) => {
      await register(api, "db-cache", { TCP: "db-cache:80" }, "cache");
      await api.put("catalog/register", { Node: "bare", Address: "10.9.9.7", NodeMeta });
      await setTokens(api, "agent", "checks", WITH_DB);
      await api.expect(OVERVIEW, "Problems", [], 8_000);
      const policy = `acl/policy/${await api.get("acl/policy/name/checks", "ID")}`;
      for (const Rules of [`${WITHOUT_DB} service "db" { policy = "read" }`, WITHOUT_DB]) {
        await api.put(policy, { Name: "checks", Rules });
        await world.scheduler.sleep(8_000);
        await api.expect(OVERVIEW, "Problems.*.Service", ["db"]);
        await api.expect(OVERVIEW, "Nodes.0.UncheckedServices", IDS);
        assert.match(`${await api.get(OVERVIEW, "Problems.0.Remedies.1.Text")}`, /token/);
      }
      await api.put(policy, { Name: "checks", Rules: WITH_DB });
      await api.expect(OVERVIEW, "Problems", [], 8_000);
      await site.setHealth(world, false, 8_000);
    });
  });

  it("are a problem if no agent runs their type, although they are passing [slow]", () =>
    new Site().run(async (_, api) => {
      const Check = {
        Name: "rpc",
        ServiceID: IDS[0],
        Status: "passing",
        Definition: { GRPC: "db:1" },
      };
      await api.put("catalog/register", { Node: "a-host", SkipNodeUpdate: true, Check });
      await api.expect(OVERVIEW, "Problems.*.Remedies.1.Code", ["fix-check-type"], 2_000);
      await api.expect(OVERVIEW, "Nodes.0.UncheckedServices", [IDS[0]]);
    }));

  it("are no problem while consul-esm runs, under any service name [slow]", () =>
    new Site().run(async (_, api) => {
      await setTokens(api, "agent", "without", WITHOUT_DB);
      await api.expect(OVERVIEW, "Problems.*.Service", ["db"], 8_000);
      const Name = "Consul External Service Monitor Alive";
      await api.put("catalog/register", {
        Node: "monitor",
        Address: "10.9.9.7",
        Service: { Service: "monitor" },
        Check: { Name, ServiceID: "monitor", Status: "passing" },
      });
      await api.expect(OVERVIEW, "Problems", []);
    }));

  it("run on one enabled agent each, without scripts, and write only changes [slow]", () => {
    const site = new Site();
    return site.run(async (world, api) => {
      await register(api, "db-script", { ScriptArgs: ["probe", "db-script"] });
      const getIndex = () => world.leader()?.server?.state.health.state("any", {}).index;
      const index = getIndex();
      site.runs.clear();
      await world.scheduler.sleep(10_000);
      const runs = [...site.runs].map((run) => run.split(/[ :]/));
      assert.deepEqual(runs.map(([, target]) => target).sort(), IDS);
      const clients = world.agents.slice(1).map(({ name }) => name);
      assert.deepEqual(new Set(runs.map(([agent]) => agent)), new Set(clients));
      assert.equal(getIndex(), index);
    });
  });

  it("move away from a failed agent, and leave the node unchecked after the last [slow]", () => {
    const site = new Site();
    return site.run(async (world, api) => {
      await api.expect("internal/ui/overview", "Nodes.0.Condition", "ready");
      world.getAgent(1).crash(true);
      await site.setHealth(world, false, 20_000);
      await api.expect("internal/ui/overview", "Nodes.0.Condition", "degraded", 20_000);
      world.getAgent(2).crash(true);
      await api.expect("internal/ui/overview", "Nodes.0.Status", "unchecked", 60_000);
    });
  });

  it("move away from an agent whose token may not write them [slow]", () => {
    const site = new Site();
    return site.run(async (world, api) => {
      for (const [at, level] of ["read", "write"].entries()) {
        const rules = `node_prefix "" { policy = "read" } service "db" { policy = "${level}" }`;
        const { token: Token } = await api.withRules(level, rules);
        await world.getAgent(at + 1).http("PUT", "/v1/agent/token/agent", { body: { Token } });
      }
      await site.setHealth(world, false, 10_000);
    });
  });

  it("never undo an edit that the agent has not seen yet [slow]", () => {
    const site = new Site();
    return site.run(async (world, api) => {
      // The agents pause their reads after this change.
      await register(api, "other", {});
      await world.scheduler.sleep(50);
      site.isHealthy = false;
      const [removed, replaced] = [IDS.slice(0, 4), IDS.slice(4)];
      for (const CheckID of removed)
        await api.put("catalog/deregister", { Node: "a-host", CheckID });
      for (const id of replaced) await register(api, id, { TCP: `${id}:81` });
      await world.scheduler.sleep(5_000);
      for (const id of removed) assert.equal(findCheck(world, id), undefined);
      for (const id of replaced) assert.match(findCheck(world, id)?.output ?? "", /:81/);
    });
  });

  it("deregister a service that stays critical, if its check asks for that [slow]", () => {
    const site = new Site();
    return site.run(async (world, api) => {
      await register(api, "db-0", { TCP: "db-0:80", DeregisterCriticalServiceAfter: "1s" });
      await site.setHealth(world, false, 5_000);
      await world.scheduler.sleep(50_000);
      await api.expect("catalog/service/db", "*.ServiceID", IDS);
      await api.expect("catalog/service/db", "*.ServiceID", IDS.slice(1), 20_000);
    });
  });
});

describe("anti-entropy", () => {
  it("removes a stray instance while a service is denied and another keeps changing [slow]", () =>
    runScenario({ seed: 1, servers: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
      const agent = world.getAgent(1);
      const registerLocally = async (body: object, token: string): Promise<void> => {
        const response = await agent.http("PUT", "/v1/agent/service/register", { body, token });
        assert.equal(response.status, 200, response.text);
      };
      const listInstances = async () => JSON.stringify(await api.get(`catalog/node/${agent.name}`));
      const { token } = await api.withRules("app", 'service "denied" { policy = "write" }');
      await registerLocally({ Name: "denied" }, token);
      await api.delete(
        `acl/token/${await api.withToken(token).get("acl/token/self", "AccessorID")}`,
      );
      await api.put("catalog/deregister", { Node: agent.name, ServiceID: "denied" });
      await world.scheduler.sleep(120_000);
      const Service = { Service: "stray" };
      await api.put("catalog/register", { Node: agent.name, SkipNodeUpdate: true, Service });
      assert.match(await listInstances(), /stray/);
      for (let Port = 1; Port <= 24; Port++) {
        await registerLocally({ Name: "web", Port }, api.token);
        await world.scheduler.sleep(5_000);
      }
      assert.match(await listInstances(), /"web"/);
      assert.doesNotMatch(await listInstances(), /stray|denied/);
    }));
});
