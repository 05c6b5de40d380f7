import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { addVoter, Cluster, getVoterIds } from "../../support/cluster.ts";
import { getProgramFamily, PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

describe("a cluster that has permanently lost quorum", { timeout: 400_000 }, () => {
  it("recovers with the two servers listed in raft/peers.json", async () => {
    await using cluster = await Cluster.form({ servers: 3 });
    await (await cluster.leader()).api.put("kept", "yes");
    const [one, two, three] = cluster.servers;
    assert(one !== undefined && two !== undefined && three !== undefined);
    await Promise.all([one.kill(), two.kill(), three.kill()]);
    const remaining = [one, two];
    const peers = remaining.map((server) => ({
      id: nodeId(server),
      address: server.serverAddress,
      non_voter: false,
    }));
    for (const server of remaining) {
      writeFileSync(join(server.dataDirectory, "raft", "peers.json"), JSON.stringify(peers));
      server.start();
    }
    const leader = await cluster.leader(60_000);
    assert.equal(await leader.api.get("kept"), "yes");
    assert.deepEqual([...(await getVoterIds(leader))].sort(), remaining.map(nodeId).sort());
    for (const server of remaining)
      assert(
        !existsSync(join(server.dataDirectory, "raft", "peers.json")),
        "peers.json is deleted after use",
      );
  });

  it("recovers from one server with operator raft recover, which first warns of data loss", async (t) => {
    if (getProgramFamily(PROGRAM) === "consul") return t.diagnostic("Consul has no such command");
    await using cluster = await Cluster.form({ servers: 3 });
    await (await cluster.leader()).api.put("kept", "yes");
    const [one, two] = cluster.servers;
    assert(one !== undefined && two !== undefined);
    await until(
      "the first server has applied the write",
      async () => (await one.api.get("kept", "stale")) === "yes",
    );
    // Stop this server gracefully, because it may have applied a committed entry that it has not
    // written to disk yet.
    await one.stop();
    await Promise.all(cluster.servers.map((server) => server.kill()));
    const unconfirmed = recover(one);
    assert.notEqual(unconfirmed.status, 0, "recovery requires confirmation");
    assert.match(
      unconfirmed.stdout + unconfirmed.stderr,
      /los[est]/i,
      "the output warns of data loss",
    );
    const done = recover(one, "-yes");
    assert.equal(done.status, 0, done.stdout + done.stderr);
    one.start();
    await until(
      "the recovered server is the leader",
      async () => (await one.api.leader()) === one.serverAddress,
    );
    assert.equal(await one.api.get("kept"), "yes");
    assert.deepEqual(await getVoterIds(one), [nodeId(one)]);
  });

  it("accepts a new server in place of a removed one", async (t) => {
    if (getProgramFamily(PROGRAM) === "consul") return t.diagnostic("Consul joins by gossip");
    await using cluster = await Cluster.form({ servers: 3 });
    const leader = await cluster.leader();
    const [gone, stays] = await cluster.followers();
    assert(gone !== undefined && stays !== undefined);
    const id = nodeId(gone);
    await gone.kill();
    assert.equal(
      (await leader.api.request("DELETE", `/v1/operator/raft/peer?id=${id}`)).status,
      200,
    );
    await until(
      "the dead server is removed",
      async () => !(await getVoterIds(leader)).includes(id),
    );
    await using spare = await Cluster.plan({ servers: 1, prefix: "fresh" });
    const [fresh] = spare.servers;
    assert(fresh !== undefined);
    fresh.start();
    await fresh.waitForHttp();
    await leader.api.put("before", "joined");
    await addVoter(leader, fresh);
    await until(
      "the new server has caught up",
      async () => (await fresh.api.get("before", "stale")) === "joined",
    );
    // The leader lists a voter before the promotion is committed. If it died then, the other two
    // could not elect a leader. A later write proves that both have the new configuration.
    await leader.api.put("promoted", "yes");
    for (const server of [fresh, stays]) {
      await until(
        `${server.name} has the new configuration`,
        async () => (await server.api.get("promoted", "stale")) === "yes",
      );
    }
    await leader.kill();
    const next = await until("a remaining server is the leader", async () => {
      const name = await fresh.api.leader();
      return [fresh, stays].find(({ serverAddress }) => serverAddress === name);
    });
    assert.equal(await next.api.put("after", "election"), true);
  });
});

function nodeId(server: ServerProcess): string {
  return readFileSync(join(server.dataDirectory, "node-id"), "utf8").trim();
}

function recover(
  server: ServerProcess,
  ...flags: readonly string[]
): { readonly status: number | null; readonly stdout: string; readonly stderr: string } {
  return spawnSync(
    PROGRAM,
    ["operator", "raft", "recover", `-data-dir=${server.dataDirectory}`, ...flags],
    { encoding: "utf8", input: "", timeout: 30_000 },
  );
}
