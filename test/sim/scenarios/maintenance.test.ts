import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Api, select } from "../world/api.ts";
import type { WorldAgent } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";
import { runScenario } from "./scenario.ts";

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
    const run = (script: (site: Site, api: Api) => Promise<void>): Promise<void> =>
      runScenario(
        { seed: 1, servers: 1, clients: 1, featureNames: ["acls"] },
        async (world, api) => {
          const site = new Site(world, target);
          await site.owner.http("PUT", "/v1/agent/service/register", { body: { Name: "web" } });
          await script(site, api);
        },
      );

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
