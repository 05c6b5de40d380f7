import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { readCounter } from "../../support/metrics.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { Writers } from "./writers.ts";

const missing = findMissingNetworkRequirement();

describe("a network partition", { timeout: 400_000 }, () => {
  let network: Network;
  let cluster: Cluster;

  const partitionTest = (name: string, run: () => Promise<void>): void => {
    it(name, async (t: TestContext) => {
      if (missing !== undefined) return cannotRun(t, `${missing} (partitions of real servers)`);
      try {
        await run();
      } finally {
        network.heal();
      }
    });
  };
  const isolate = (server: ServerProcess): void => {
    const at = cluster.servers.indexOf(server);
    for (const other of cluster.servers.keys()) if (other !== at) network.cut(at, other);
  };

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    // Disable dead server cleanup. On a slow machine, a server can be unreachable for over ten
    // seconds, and autopilot would remove it. The two remaining servers could not tolerate another
    // failure.
    cluster = await Cluster.form({
      servers: 3,
      places: network.hosts,
      config: { autopilot: { cleanup_dead_servers: false, server_stabilization_time: "100ms" } },
    });
  });
  after(async () => {
    await cluster?.[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
  });

  partitionTest(
    "stops an isolated leader from serving reads and writes while the majority continues",
    async () => {
      const old = await cluster.leader();
      await old.api.put("truth", "before");
      isolate(old);
      const alone = old.api.request("PUT", "/v1/kv/truth", { body: "lost", timeoutMs: 60_000 });
      const others = cluster.servers.filter((server) => server !== old);
      const next = await waitForLeaderAmong(others);
      await until("the majority accepts a write", () => next.api.put("truth", "after"));
      for (const mode of ["", "consistent"]) {
        const response = await old.api.request("GET", `/v1/kv/truth?raw&${mode}`, {
          timeoutMs: 30_000,
        });
        assert.equal(
          response.status,
          500,
          `${mode || "default"} read on the isolated server: ${response.body.toString()}`,
        );
      }
      assert.equal(await old.api.get("truth", "stale"), "before");
      network.heal();
      assert.notEqual(
        (await alone).status,
        200,
        "the isolated leader must not acknowledge the write",
      );
      await cluster.waitForVoters();
      await until(
        "the old leader has caught up",
        async () => (await old.api.get("truth", "stale")) === "after",
      );
      assert.equal(await old.api.get("truth", "consistent"), "after");
    },
  );

  partitionTest(
    "does not depose the leader when an isolated follower rejoins (pre-vote, thesis §9.6)",
    async () => {
      const leader = await cluster.leader();
      const [follower] = await cluster.followers();
      assert(follower !== undefined);
      const term = await getTerm(leader);
      const requested = await readCounter(follower, "raft.state.precandidate");
      isolate(follower);
      await until(
        "the follower starts a pre-vote",
        async () => (await readCounter(follower, "raft.state.precandidate")) > requested,
      );
      await writeMany(leader, "while one is cut off");
      network.heal();
      await until(
        "the follower sees the leader again",
        async () => (await follower.api.leader()) === leader.serverAddress,
      );
      await writeMany(leader, "since it is back");
      await until(
        "the follower has caught up",
        async () => (await follower.api.get("many", "stale")) === "since it is back",
      );
      assert.equal((await cluster.leader()).name, leader.name);
      assert.equal(await getTerm(leader), term);
    },
  );

  partitionTest(
    "elects a new leader when the old one can send but not receive (check-quorum)",
    async () => {
      const leader = await cluster.leader();
      const at = cluster.servers.indexOf(leader);
      // Block one direction only: the leader can send messages but cannot receive any.
      for (const other of cluster.servers.keys()) if (other !== at) network.cutOneWay(other, at);
      const others = cluster.servers.filter((server) => server !== leader);
      await until(
        "the majority accepts a write",
        async () =>
          (await others[0]?.api.request("PUT", "/v1/kv/oneway", { body: "done", timeoutMs: 5_000 }))
            ?.status === 200,
      );
      network.heal();
      await cluster.waitForVoters();
      assert.equal(await leader.api.get("oneway"), "done");
    },
  );

  partitionTest(
    "loses no acknowledged write when servers are isolated in turn under load",
    async () => {
      await using writers = new Writers(cluster, 6);
      for (let round = 0; round < 4; round++) {
        await writers.progress(50);
        const victim = round % 2 === 0 ? await cluster.leader() : (await cluster.followers())[0];
        assert(victim !== undefined);
        isolate(victim);
        const others = cluster.servers.filter((server) => server !== victim);
        await writeMany(await waitForLeaderAmong(others), `round ${round}`);
        network.heal();
        await cluster.waitForVoters();
      }
      await writers.progress(50);
      await writers.stop();
      await writers.check();
    },
  );
});

/** Waits until the given servers agree on a leader among them, and returns it. */
function waitForLeaderAmong(servers: readonly ServerProcess[]): Promise<ServerProcess> {
  return until("the servers agree on a leader", async () => {
    const names = await Promise.all(servers.map((server) => server.api.leader()));
    return servers.find((server) => names.every((name) => name === server.serverAddress));
  });
}

/** Writes one key repeatedly, long enough for a disruptive server to have an effect. */
async function writeMany({ api }: ServerProcess, value: string): Promise<void> {
  for (let n = 0; n < 200; n++) await api.put("many", value);
}

async function getTerm(server: ServerProcess): Promise<string> {
  const self = (await server.api.json("GET", "/v1/agent/self")) as {
    readonly Stats: { readonly raft: { readonly term: string } };
  };
  return self.Stats.raft.term;
}
