import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Client, loadConfig, startAgent } from "../../../src/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { oldProgram } from "../../support/old-builds.ts";
import { until } from "../../support/until.ts";

describe("the library's helpers across versions", () => {
  it("observe changes on an older server, directly or through an upgraded agent", async (t) => {
    const program = await oldProgram(t, "format-6");
    if (program === undefined) return;
    await using cluster = await Cluster.form({ servers: 1, program });
    const { address } = await cluster.leader();
    const settings = { server: false, node_name: "current", retry_join: [`${address}:8301`] };
    await using agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    await agent.waitForJoin();
    const agents = { older: `${address}:8500`, current: agent.httpAddress };
    for (const [name, httpAddress] of Object.entries(agents)) {
      using client = new Client({ address: httpAddress });
      await using mirror = await client.mirror(name);
      await using resolver = await client.resolve(name);
      const watch = client.watchPrefix(name);
      assert.deepEqual((await watch.next()).value, []);
      await using _registration = await client.register({ Name: name });
      await using _leadership = await client.elect(name);
      assert.deepEqual((await watch.next()).value, (await client.kv.list(name)).value);
      await watch.return();
      await until("both are current", () => mirror.size === 1 && resolver.instances.length === 1);
    }
  });
});
