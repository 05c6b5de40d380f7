import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { ApiResponse } from "../../support/api.ts";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

describe("three servers on loopback", { timeout: 400_000 }, () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.form({ servers: 3, config: { session_ttl_min: "1s" } });
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("agree on the leader and the peers", async () => {
    await until("all servers report the same leader", async () => {
      const { serverAddress } = await cluster.leader();
      const reported = await Promise.all(cluster.servers.map(({ api }) => api.leader()));
      return reported.every((address) => address === serverAddress);
    });
    for (const server of cluster.servers) {
      const peers = (await server.api.json("GET", "/v1/status/peers")) as readonly string[];
      assert.deepEqual(
        [...peers].sort(),
        cluster.servers.map(({ serverAddress }) => serverAddress).sort(),
      );
    }
  });

  it("make a write on any server immediately visible to default and consistent reads", async () => {
    for (const writer of cluster.servers) {
      const key = `from/${writer.name}`;
      assert.equal(await writer.api.put(key, writer.name), true);
      for (const reader of cluster.servers) {
        assert.equal(await reader.api.get(key, ""), writer.name, `default, by ${reader.name}`);
        assert.equal(
          await reader.api.get(key, "consistent"),
          writer.name,
          `consistent, by ${reader.name}`,
        );
        await until(
          `${reader.name} has applied the write`,
          async () => (await reader.api.get(key, "stale")) === writer.name,
        );
      }
    }
  });

  it("let exactly one concurrent check-and-set succeed across all servers", async () => {
    const [first] = cluster.servers;
    assert(first !== undefined);
    for (let round = 0; round < 10; round++) {
      await first.api.put("contended", `${round}`);
      const index: unknown = (
        await first.api.requestWithRetry("GET", "/v1/kv/contended?consistent")
      ).headers["x-consul-index"];
      const tries: readonly (Promise<boolean> | undefined)[] = Array.from({ length: 12 }, (_, at) =>
        cluster.servers[at % 3]?.api.put("contended", `${round} by ${at}`, `?cas=${String(index)}`),
      );
      const won = (await Promise.all(tries)).filter(Boolean);
      assert.equal(won.length, 1);
    }
  });

  it("wake a blocking query on a follower after a write on another server", async () => {
    const [leader, follower] = [await cluster.leader(), (await cluster.followers())[0]];
    assert(follower !== undefined);
    await leader.api.put("watched", "one");
    let last = "one";
    for (const mode of ["", "&stale"]) {
      // Wait for the follower to apply the last write. Otherwise a stale read could return an old
      // index, and the blocking query would return immediately.
      const before = await until("the follower has applied the write", async () => {
        const response = await follower.api.request("GET", `/v1/kv/watched?raw${mode}`);
        return response.body.toString() === last && response;
      });
      const waiting: Promise<ApiResponse> = follower.api.request(
        "GET",
        `/v1/kv/watched?raw&index=${String(before.headers["x-consul-index"])}&wait=10m${mode}`,
        {
          timeoutMs: 60_000,
        },
      );
      last = `two${mode}`;
      await leader.api.put("watched", last);
      assert.equal((await waiting).body.toString(), last);
    }
  });

  it("expire a session and release its lock across a leader change", async () => {
    const follower = (await cluster.followers())[0];
    assert(follower !== undefined);
    const created = (await follower.api.json("PUT", "/v1/session/create", {
      body: JSON.stringify({ TTL: "4s", LockDelay: "1ms" }),
    })) as {
      readonly ID: string;
    };
    assert.equal(await follower.api.put("lock", "held", `?acquire=${created.ID}`), true);
    const leader = await cluster.leader();
    await leader.kill();
    await cluster.leader();
    leader.start();
    await until(
      "the lock is free",
      async () =>
        !(
          "Session" in
          (((await follower.api.json("GET", "/v1/kv/lock")) as readonly object[])[0] ?? {})
        ),
    );
  });
});
