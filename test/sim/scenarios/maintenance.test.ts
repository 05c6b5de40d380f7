import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { type Api, select } from "../world/api.ts";
import type { FeatureRun, WorldAgent } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

/** Longer than the interval between two full syncs. */
const SYNC_MS = 150_000;
const TARGETS = {
  "an instance": { query: "&service-id=web", local: "service/maintenance/web" },
  "a node": { query: "", local: "maintenance" },
};

/** One server, and a client that runs `web`. All calls but `setLocally` go to the server. */
class Site {
  readonly world: AgentWorld;
  readonly owner: WorldAgent;
  readonly #target: (typeof TARGETS)["a node"];

  constructor(world: AgentWorld, target: (typeof TARGETS)["a node"]) {
    this.world = world;
    this.owner = world.getAgent(1);
    this.#target = target;
  }

  async set(enable: boolean, reason = "disk", token?: string) {
    const query = `enable=${enable}&reason=${reason}${this.#target.query}`;
    const path = `/v1/catalog/maintenance/${this.owner.name}?${query}`;
    const { status, text } = await this.world.getAgent(0).http("PUT", path, token ? { token } : {});
    return status === 200 ? JSON.parse(text) : status;
  }

  async setLocally(enable: boolean): Promise<void> {
    const path = `/v1/agent/${this.#target.local}?enable=${enable}&reason=local`;
    assert.equal((await this.owner.http("PUT", path)).status, 200);
  }

  async register(): Promise<void> {
    await expectWithin(this.world, 30_000, () => this.owner.running !== undefined);
    await this.owner.http("PUT", "/v1/agent/service/register", { body: { Name: "web" } });
  }

  /** Stops the owner, and waits until the catalog has lost its node. */
  async leave(): Promise<void> {
    const { owner, world } = this;
    owner.stop(true);
    const findNode = () => world.leader()?.server?.state.catalog.findNode(owner.name);
    await expectWithin(world, 60_000, () => owner.run === undefined && findNode() === undefined);
  }

  /** Runs a step while the owner has no connection, and waits until it is back. */
  async whileCutOff(step: () => Promise<void>): Promise<void> {
    const partition = this.world.partition([this.owner], this.world.agents);
    await step();
    partition[Symbol.dispose]();
    await this.world.scheduler.sleep(60_000);
  }

  /** Returns the reasons of the maintenance checks in the catalog. */
  async getReasons(): Promise<string> {
    const result = await this.world.getAgent(0).http("GET", `/v1/health/node/${this.owner.name}`);
    return listReasons(result.json());
  }

  /** Checks the catalog and the agent, soon and again after a full sync. */
  async expect(reason: string): Promise<void> {
    for (const ms of [5_000, SYNC_MS]) {
      await this.world.scheduler.sleep(ms);
      const own = Object.values<never>((await this.owner.http("GET", "/v1/agent/checks")).json());
      assert.deepEqual([await this.getReasons(), listReasons(own)], [reason, reason]);
    }
  }
}

function listReasons(checks: readonly { Type: string; Notes: string }[]): string {
  return checks.flatMap(({ Type, Notes }) => (Type === "maintenance" ? Notes : [])).join();
}

for (const [name, target] of Object.entries(TARGETS))
  describe(`the maintenance of ${name}, set through another agent`, () => {
    const run = (script: (site: Site, api: Api) => Promise<void>, featureNames = ["acls"]) =>
      runScenario({ seed: 1, servers: 1, clients: 1, featureNames }, async (world, api) => {
        const site = new Site(world, target);
        await site.register();
        await script(site, api);
      });

    it("is the same state as the agent's own, from either side [slow]", () =>
      run(async (site, api) => {
        assert.equal(await site.set(true), true);
        await api.expect("health/service/web?passing", "length", 0);
        assert.equal(await site.set(true, "again"), false);
        await site.expect("disk");
        await api.expect(`health/node/${site.owner.name}`, "0.Output", "");
        await site.setLocally(false);
        await site.expect("");
        await site.setLocally(true);
        assert.equal(await site.set(false), true);
        await site.expect("");
        assert.equal(await site.set(false), false);
      }));

    it("starts and ends while its agent is down, and survives restarts [slow]", () =>
      run(async (site) => {
        for (const [enable, reason] of [
          [true, "disk"],
          [false, ""],
          [true, "again"],
        ] as const) {
          site.owner.crash(true);
          assert.equal(await site.set(enable, reason), true);
          assert.equal(await site.getReasons(), reason);
          site.owner.start();
          await site.expect(reason);
          site.owner.restart();
          await site.expect(reason);
        }
      }));

    it("ends if its agent ends it before it has heard of it [slow]", () =>
      run(async (site) => {
        const partition = site.world.partition([site.owner], site.world.agents);
        await site.set(true);
        await site.setLocally(false);
        partition[Symbol.dispose]();
        await site.world.scheduler.sleep(30_000);
        await site.expect("");
      }));

    it("starts and ends while its node has left, and is listed meanwhile [slow]", () =>
      run(async (site) => {
        for (const [enable, reason] of [
          [true, "disk"],
          [false, ""],
        ] as const) {
          await site.leave();
          assert.equal(await site.set(enable), true);
          const list = async (query: string) =>
            listReasons(
              (
                await site.world.getAgent(0).http("GET", `/v1/health/state/critical${query}`)
              ).json(),
            );
          assert.deepEqual([await list("?remembered"), await list("")], [reason, ""]);
          site.owner.start();
          await site.expect(reason);
        }
      }));

    for (const [event, change] of Object.entries({
      rebuilt: (owner: WorldAgent) => owner.wipe(),
      renamed: (owner: WorldAgent) => {
        owner.name = "renamed";
      },
    }))
      it(`never lets the instance of a ${event} node appear without it [slow]`, () =>
        run(async (site) => {
          site.owner.crash(true);
          await site.set(true);
          let servedStates = 0;
          site.world.features.set("observer", {
            onApplied: (_, { health }) => {
              const query = { service: "web", connect: false, tags: [], nodeMeta: {} };
              const instances = health.serviceNodes(query).value;
              if (
                instances.some(({ checks }) => checks.every(({ type }) => type !== "maintenance"))
              )
                servedStates++;
            },
          });
          change(site.owner);
          site.owner.start();
          await site.world.scheduler.sleep(SYNC_MS);
          await site.register();
          await site.expect("disk");
          assert.equal(servedStates, 0);
        }, []));

    it("follows the latest request, even if an earlier one arrives last [slow]", () =>
      run(async (site) => {
        for (const [earlier, reason] of [
          [true, ""],
          [false, "disk"],
          [false, "disk"],
        ] as const) {
          await site.whileCutOff(async () => {
            await site.setLocally(earlier);
            site.owner.restart();
            await site.world.scheduler.sleep(1_000);
            await site.set(!earlier);
          });
          await site.expect(reason);
        }
        await site.whileCutOff(async () => {
          await site.set(false);
          await site.setLocally(true);
        });
        await site.expect("disk");
        await site.whileCutOff(async () => {
          await site.setLocally(false);
          site.owner.crash(true);
          site.owner.start();
        });
        await site.expect("");
      }));

    it("is neither ended nor revived by a restore [slow]", () =>
      run(async (site, api) => {
        const server = site.world.getAgent(0);
        for (const [enable, reason] of [
          [false, ""],
          [true, "disk"],
        ] as const) {
          await site.set(!enable);
          const { body } = await server.http("GET", "/v1/snapshot");
          await site.set(enable);
          await api.put("snapshot", body);
          assert.equal(await site.getReasons(), reason);
          await site.expect(reason);
        }
      }));

    it("works from either side until an upgrade is finalized [slow]", () =>
      run(
        async (site) => {
          assert.equal(
            site.world.leader()?.server?.state.clusterVersion,
            PREVIOUS_RELEASE.logVersion,
          );
          assert.equal(await site.set(true), true);
          await site.expect("disk");
          await site.setLocally(false);
          await site.expect("");
          await site.setLocally(true);
          assert.equal(await site.set(false), true);
          await site.expect("");
        },
        ["old-version"],
      ));

    it("needs the permission to write its target [slow]", () =>
      run(async (site, api) => {
        const reads = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
        const reader = await api.withRules("reader", `${reads} service "db" { policy = "write" }`);
        const team = await api.withRules("team", 'service "web" { policy = "write" }');
        assert.equal(await site.set(true, "x", reader.token), 403);
        assert.equal(await site.set(true, "x", team.token), target.query === "" ? 403 : true);
      }));
  });

describe("the maintenance of an external service", () => {
  it("is the usual check, and needs a registered instance [slow]", () =>
    runScenario({ seed: 1, servers: 1, clients: 1 }, async (_, api) => {
      const body = { Node: "db", Address: "10.9.9.9", Service: { Service: "pg" } };
      await api.put("catalog/register", body);
      await api.put("catalog/maintenance/db?service-id=pg&enable=true&reason=vacuum");
      await api.put("catalog/register", body);
      const [check] = (await api.get("health/node/db")) as object[];
      assert.deepEqual(
        ["CheckID", "Status", "Notes", "Output"].map((field) => select(check, field)),
        ["_service_maintenance:pg", "critical", "vacuum", ""],
      );
      await api.put("catalog/maintenance/db?service-id=pg&enable=false");
      await api.expect("health/service/pg?passing", "length", 1);
      for (const [status, path] of [
        [404, "other?enable=true"],
        [404, "db?service-id=other&enable=true"],
        [400, "db?service-id=&enable=true"],
        [400, "db"],
      ] as const)
        await api.expectStatus(status, "PUT", `catalog/maintenance/${path}`);
    }));
});

describe("the maintenance of an instance that is deregistered", () => {
  for (const [query, passing] of [
    ["", 1],
    ["?owner=a", 0],
  ] as const)
    it(`${passing ? "ends" : "stays for the successor of an owner"} [slow]`, () =>
      runScenario({ seed: 1, servers: 1, clients: 1 }, async (world, api) => {
        const site = new Site(world, TARGETS["an instance"]);
        const body = { Name: "web", Check: { TTL: "1h", Status: "passing" } };
        const register = () =>
          site.owner.http("PUT", `/v1/agent/service/register${query}`, { body });
        await register();
        await site.set(true);
        await site.expect("disk");
        await site.owner.http("PUT", `/v1/agent/service/deregister/web${query}`);
        await api.expect("health/service/web", "length", 0);
        await register();
        await api.expect("health/service/web?passing", "length", passing);
        await site.expect(passing ? "" : "disk");
      }));
});

it("no instance of a returning node appears before the node's failing check [slow]", () => {
  const settings = () => ({ checks: [{ name: "disk", ttl: "1h" }], services: [{ name: "web" }] });
  let [servedStates, seenStates] = [0, 0];
  const onApplied: FeatureRun["onApplied"] = (_, { health }) => {
    const query = { service: "web", connect: false, tags: [], nodeMeta: {} };
    for (const { checks } of health.serviceNodes(query).value) {
      seenStates++;
      if (checks.every(({ status }) => status === "passing")) servedStates++;
    }
  };
  return runScenario({ seed: 1, servers: 1, clients: 1, settings, onApplied }, async (world) => {
    const site = new Site(world, TARGETS["a node"]);
    await site.leave();
    site.owner.start();
    await world.scheduler.sleep(30_000);
    assert.deepEqual([servedStates, seenStates > 0], [0, true]);
  });
});
