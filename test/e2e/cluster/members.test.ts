import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import {
  getMemberStatuses,
  getSerfHealth,
  holdKey,
  isHeld,
  QUICK_GOSSIP,
} from "../../support/catalog.ts";
import { Cluster, getVoterIds, RAFT_MULTIPLIER } from "../../support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const SETTINGS = {
  ...QUICK_GOSSIP,
  performance: { raft_multiplier: RAFT_MULTIPLIER, leave_drain_time: "100ms" },
};

function findOtherServer(cluster: Cluster, than: ServerProcess): ServerProcess {
  const found = cluster.running.find((server) => server !== than);
  assert(found !== undefined);
  return found;
}

describe("servers with bootstrap_expect", { timeout: 400_000 }, () => {
  for (const servers of [1, 3, 5]) {
    it(`form a cluster of ${servers} automatically and register in the catalog`, async () => {
      await using cluster = await Cluster.form({ servers, config: SETTINGS });
      for (const server of cluster.servers) {
        await until(
          `${server.name} sees all servers in the catalog`,
          async () =>
            [...(await getSerfHealth(server)).values()].filter((one) => one === "passing")
              .length === servers,
        );
        await until(
          `${server.name} sees all members alive`,
          async () =>
            [...(await getMemberStatuses(server)).values()].filter((one) => one === 1).length ===
            servers,
        );
        // A missed gossip message is repaired by the next push/pull.
        await until(
          `${server.name} sees all servers in the WAN pool`,
          async () => (await getMemberStatuses(server, "?wan=1")).size === servers,
          130_000,
        );
      }
    });
  }

  it("add a late server as a non-voter and then promote it", async () => {
    await using cluster = await Cluster.form({ servers: 3, config: SETTINGS });
    await using late = await Cluster.plan({ servers: 1, prefix: "late", config: SETTINGS });
    const [first] = cluster.servers;
    const [joiningServer] = late.servers;
    assert(first !== undefined && joiningServer !== undefined);
    joiningServer.start([`-retry-join=${first.address}`]);
    await until("the new server is a voter", async () => (await getVoterIds(first)).length === 4);
    assert.equal(await joiningServer.api.get("formed"), "yes");
  });
});

describe("dev agents", { timeout: 400_000 }, () => {
  it("form one cluster with -join, as documented for Consul's Docker image", async () => {
    const net = await freeLoopback();
    const directory = createTempDirectory("dev");
    const dev = (number: number): ServerProcess =>
      new ServerProcess({
        program: PROGRAM,
        name: `d${number}`,
        address: `${net}.${number}`,
        directory: join(directory, `d${number}`),
        config: { autopilot: { server_stabilization_time: "100ms" } },
      });
    const [first, second] = [dev(1), dev(2)];
    try {
      first.start(["-dev"]);
      await until("a write succeeds", () => first.api.put("alone", "yes"));
      second.start(["-dev", `-join=${first.address}`]);
      await until("both servers are voters", async () => (await getVoterIds(first)).length === 2);
      assert.equal(await second.api.get("alone"), "yes");
      await until(
        "the second server sees both members",
        async () => [...(await getMemberStatuses(second)).values()].join() === "1,1",
      );
    } finally {
      await Promise.all([first.kill(), second.kill()]);
      removeDirectory(directory);
    }
  });
});

describe("a member", { timeout: 400_000 }, () => {
  let cluster: Cluster;
  before(async () => {
    // Autopilot keeps at least three voters.
    cluster = await Cluster.form({ servers: 4, config: SETTINGS });
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("loses its session and is removed by autopilot when killed, then rejoins as a voter automatically", async () => {
    for (const pick of ["leader", "follower"] as const) {
      const victim = pick === "leader" ? await cluster.leader() : (await cluster.followers())[0];
      assert(victim !== undefined);
      const witness = findOtherServer(cluster, victim);
      await until(
        "the server is passing",
        async () => (await getSerfHealth(witness)).get(victim.name) === "passing",
      );
      await holdKey(victim, `held/${pick}`);
      await victim.kill();
      await until(
        "its session is invalidated",
        async () => !(await isHeld(witness, `held/${pick}`)),
      );
      await until(
        "the server is removed",
        async () =>
          (await getVoterIds(witness)).length === 3 &&
          !(await getSerfHealth(witness)).has(victim.name),
      );
      await until(
        "gossip reports the server as left",
        async () => (await getMemberStatuses(witness)).get(victim.name) === 3,
      );
      victim.start();
      await cluster.waitForVoters();
      await until(
        "the server is passing again",
        async () => (await getSerfHealth(witness)).get(victim.name) === "passing",
      );
    }
  });

  it("is removed from the catalog and Raft when it leaves, as leader or follower, and can rejoin", async () => {
    for (const pick of ["follower", "leader"] as const) {
      const leaver = pick === "leader" ? await cluster.leader() : (await cluster.followers())[0];
      assert(leaver !== undefined);
      const witness = findOtherServer(cluster, leaver);
      await leaver.api.request("PUT", "/v1/agent/leave", { timeoutMs: 30_000 });
      assert.equal((await leaver.process.exited).code, 0);
      await until(
        "the server has left",
        async () => (await getMemberStatuses(witness)).get(leaver.name) === 3,
      );
      await until("three voters remain", async () => (await getVoterIds(witness)).length === 3);
      await until(
        "the server is deregistered",
        async () => !(await getSerfHealth(witness)).has(leaver.name),
      );
      assert.equal(await witness.api.put("while/away", pick), true);
      leaver.start([`-retry-join=${witness.address}`]);
      await cluster.waitForVoters();
      assert.equal(await leaver.api.get("while/away"), pick);
    }
  });

  it("can reuse its name with a new node ID once the old node has failed", async () => {
    const [victim] = await cluster.followers();
    assert(victim !== undefined);
    const witness = findOtherServer(cluster, victim);
    await victim.kill();
    rmSync(victim.dataDirectory, { recursive: true, force: true });
    await until(
      "the server has failed",
      async () => (await getMemberStatuses(witness)).get(victim.name) !== 1,
    );
    const before = await getVoterIds(witness);
    victim.start(cluster.servers.map(({ address }) => `-retry-join=${address}`));
    await until("the server is a voter with a new ID", async () => {
      const now = await getVoterIds(witness);
      return now.length === 4 && now.some((id) => !before.includes(id));
    });
    await until(
      "the server is passing",
      async () => (await getSerfHealth(witness)).get(victim.name) === "passing",
    );
  });
});

describe("all servers", { timeout: 400_000 }, () => {
  it("recover automatically after being killed together", async () => {
    await using cluster = await Cluster.form({ servers: 3, config: SETTINGS });
    await (await cluster.leader()).api.put("kept", "yes");
    await Promise.all(cluster.servers.map((server) => server.kill()));
    for (const server of cluster.servers) server.start();
    await cluster.waitForVoters();
    for (const server of cluster.servers) {
      assert.equal(await server.api.get("kept"), "yes");
      await until(
        "all members are alive",
        async () =>
          [...(await getMemberStatuses(server)).values()].filter((one) => one === 1).length === 3,
      );
    }
  });

  it("recover at new addresses when given one address to join", async () => {
    await using cluster = await Cluster.form({ servers: 3, config: SETTINGS });
    await (await cluster.leader()).api.put("kept", "yes");
    await Promise.all(cluster.servers.map((server) => server.kill()));
    await using elsewhere = await Cluster.plan({ servers: 3 });
    cluster.servers.forEach((server, at) => {
      server.moveTo(elsewhere.servers[at]?.address ?? "");
    });
    const [first] = cluster.servers;
    for (const server of cluster.servers) server.start([`-retry-join=${first?.address ?? ""}`]);
    const leader = await cluster.leader();
    assert.equal(await leader.api.get("kept"), "yes");
    await cluster.waitForVoters();
    const peers = await until("Raft has the new addresses", async () => {
      const now = (await leader.api.json("GET", "/v1/status/peers")) as readonly string[];
      return cluster.servers.every(({ serverAddress }) => now.includes(serverAddress)) && now;
    });
    assert.equal(peers.length, 3);
  });

  it("preserve the data on the last remaining voter when they leave one at a time", async () => {
    await using cluster = await Cluster.form({ servers: 2, config: SETTINGS });
    const [first, last] = cluster.servers;
    assert(first !== undefined && last !== undefined);
    await last.api.put("kept", "yes");
    for (const server of [first, last]) {
      await server.api.request("PUT", "/v1/agent/leave", { timeoutMs: 30_000 });
      await server.process.exited;
    }
    last.start();
    await until(
      "the last server is the leader",
      async () => (await last.api.leader()) === last.serverAddress,
    );
    assert.equal(await last.api.get("kept"), "yes");
  });
});
