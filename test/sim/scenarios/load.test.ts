import assert from "node:assert/strict";
import { it } from "node:test";
import type { ClusterLoad } from "../../../src/model/index.ts";
import { runScenario } from "./scenario.ts";

const LOAD = "operator/kvorum/load";

it("the load names the busiest token, agent and prefix to those who may read them [slow]", () =>
  runScenario({ seed: 1, featureNames: ["acls"] }, async (world, api) => {
    const shop = await api.withRules("shop", 'key_prefix "shop/" { policy = "write" }');
    const operator = await api.withRules("operator", 'operator = "read"');
    const { token } = shop;
    const client = world.getAgent(3);
    await world.scheduler.sleep(60_000);
    const idle = (await api.get(LOAD)) as ClusterLoad;
    const ownWatches = idle.Agents.find(({ Name }) => Name === client.name)?.Watches ?? 0;
    await shop.put("kv/shop/carts/1/private", "1");
    for (let call = 0; call < 100; call++)
      await client.http("GET", "/v1/kv/shop/carts/?recurse", { token });
    const watches = world.agents.map((agent) =>
      agent.http("GET", "/v1/kv/shop/carts/1/private?index=9999&wait=5s", { token }),
    );
    await world.scheduler.sleep(1_000);

    const load = (await api.get(LOAD)) as ClusterLoad;
    assert.deepEqual(
      [load.Tokens, load.Agents, load.Prefixes].map(([row]) => [row?.Name, row?.Watches]),
      [
        [await shop.get("acl/token/self", "AccessorID"), 5],
        [client.name, ownWatches + 1],
        ["shop/carts/", 5],
      ],
    );
    const { Reads, Writes } = load.Prefixes[0] ?? assert.fail();
    assert.ok(Reads > 105 / 60 && Reads < 105 / 30 && Writes > 0, `${Reads} ${Writes}`);
    assert.ok(!JSON.stringify(load).includes(token));
    await shop.expectStatus(403, "GET", LOAD);
    const hidden = {
      Tokens: [],
      Agents: [],
      Prefixes: [],
      Services: [],
      Unreported: [],
      Partial: true,
    };
    await operator.expect(LOAD, "", hidden);

    await Promise.all(watches);
    await api.expect(LOAD, "Prefixes.0.Watches", 0);
    await world.scheduler.sleep(60_000);
    await api.expect(LOAD, "Prefixes", []);
    const stopped = world.getAgent(0);
    stopped.crash(false);
    await api.expect(LOAD, "Unreported", [`${stopped.host}:8300`], 5_000);
  }));
