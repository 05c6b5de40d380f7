import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { LargeCluster } from "./large-cluster.ts";

describe("snapshot saves [slow]", () => {
  let cluster: LargeCluster;
  before(async () => {
    cluster = await LargeCluster.start();
  });
  after(() => cluster[Symbol.asyncDispose]());

  for (const server of ["leader", "follower"] as const)
    it(`run one at a time, and stop when the clients of a ${server} disconnect [slow]`, async (t) => {
      let running = 0;
      let maxRunning = 0;
      let chunks = 0;
      const endless = t.mock.method(cluster.servers.leader.state, "snapshot", () => {
        maxRunning = Math.max(maxRunning, ++running);
        return {
          *chunks() {
            for (; !t.signal.aborted; chunks++) yield new Uint8Array(1);
          },
          release() {
            running -= 1;
          },
        };
      });
      const port = cluster.ports[server];
      const clients = new AbortController();
      const saves = Array.from({ length: 4 }, () =>
        assert.rejects(cluster.fetch("snapshot", { signal: clients.signal }, port)),
      );
      await until("a save is running", () => chunks > 200);
      clients.abort();
      await Promise.all(saves);
      await until("the saves have stopped", () => running === 0);
      assert.equal(maxRunning, 1);

      endless.mock.restore();
      const response = await cluster.fetch("snapshot", {}, port);
      assert.equal(response.status, 200);
      assert.ok((await response.arrayBuffer()).byteLength > 0);
    });
});
