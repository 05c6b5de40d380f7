import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { Client } from "../../../src/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { findPeerProgram } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

describe("the library's helpers across versions", () => {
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
