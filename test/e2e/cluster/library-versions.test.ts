import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { Client, loadConfig, startAgent } from "../../../src/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { findPeerProgram } from "../../support/programs.ts";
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

  for (const peer of ["the previous release", "Consul"])
    it(`call and drain a service through ${peer}`, async (t) => {
      const isConsul = peer === "Consul";
      const program = isConsul
        ? findPeerProgram("usr/bin/consul")
        : await oldProgram(t, OLDEST_PEER_BUILD);
      if (program === undefined)
        return isConsul ? cannotRun(t, "Consul is not installed") : undefined;
      await using cluster = await Cluster.form({ servers: 1, program });
      const { address } = await cluster.leader();
      using client = new Client({ address: `${address}:8500` });
      const server = createServer((_request, response) => response.end("ok"));
      t.after(() => server.close());
      await once(server.listen(9000, address), "listening");
      const errors: Error[] = [];
      const options = { check: () => false, onError: (error: Error) => errors.push(error) };
      await using registration = await client.register({ Name: "web", Port: 9000 }, options);
      await using web = await client.resolve("web", { failOpen: true });
      await until("the instance is listed", () => web.isFailingOpen);
      assert.equal(await (await web.fetch("/")).text(), "ok");
      assert.equal(await registration.drain(server, { delayMs: 0 }), true);
      assert.deepEqual((await client.health.service("web")).value, []);
      assert.deepEqual(errors, []);
    });
});
