import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftNode } from "../../../src/cluster/raft/index.ts";
import { asLogIndex, asNodeId } from "../../../src/lib/util/ids.ts";
import { BootstrapVoteTracker } from "../../../src/server/bootstrap-votes.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, TestCluster } from "./cluster.ts";

const SELF = "00000000-0000-4000-8000-000000000002";

/** Creates a `BootstrapVoteTracker` for a server whose log ends at `lastLogIndex`. */
function createPromises(at: { nowMs: number }, lastLogIndex = 0, view = {}): BootstrapVoteTracker {
  const status = {
    id: asNodeId(SELF),
    lastLogIndex: asLogIndex(lastLogIndex),
    snapshotIndex: asLogIndex(0),
  };
  return new BootstrapVoteTracker(
    { status: () => status } as unknown as RaftNode,
    { now: () => at.nowMs } as never,
    { awaitsFirstJoin: () => false, listServers: () => [], ...view },
  );
}

describe("BootstrapVoteTracker", () => {
  it("rejects a different coordinator or server set until the current promise expires", () => {
    const at = { nowMs: 0 };
    const promises = createPromises(at);
    const one = { founder: "a", servers: ["a", SELF, "c"] };
    assert.equal(promises.requestPromise(one), "");
    assert.equal(promises.requestPromise({ ...one, servers: ["c", "a", SELF] }), "");
    assert.match(
      promises.requestPromise({ founder: SELF, servers: [SELF, "c", "d"] }),
      /agreed to bootstrap with server "a"/,
    );
    assert.match(promises.requestPromise({ ...one, servers: ["a", SELF] }), /agreed to bootstrap/);
    at.nowMs = 10_001;
    assert.equal(promises.requestPromise({ founder: SELF, servers: [SELF, "c", "d"] }), "");
    assert.match(promises.requestPromise(one), /agreed to bootstrap/);
  });

  it("rejects the request if the server has a log or is not in the server set", () => {
    assert.match(
      createPromises({ nowMs: 0 }, 1).requestPromise({ founder: "a", servers: ["a", SELF] }),
      /has a log already/,
    );
    assert.match(
      createPromises({ nowMs: 0 }).requestPromise({ founder: "a", servers: ["a", "b"] }),
      /not among/,
    );
  });

  it("rejects the request until the server's own join can no longer find another cluster", () => {
    const ask = (view: object) =>
      createPromises({ nowMs: 0 }, 0, view).requestPromise({ founder: "a", servers: ["a", SELF] });
    const knowing = (status: string) => ({ listServers: () => [{ id: "x", name: "old", status }] });
    assert.match(ask({ awaitsFirstJoin: () => true }), /first attempt to join/);
    assert.match(ask(knowing("alive")), /also knows the server "old"/);
    assert.equal(ask(knowing("failed")), "");
  });
});

describe("bootstrap_expect over gossip", () => {
  const none = {
    gossipIntervalMs: 20,
    gossipNodes: undefined,
    probeIntervalMs: undefined,
    probeTimeoutMs: undefined,
    suspicionMult: undefined,
    retransmitMult: undefined,
  };
  const pool = {
    bind: "127.0.0.1:0",
    advertise: "127.0.0.1:0",
    allowedNetworks: [],
    reconnectTimeoutMs: 72 * 3_600_000,
    timing: none,
  };
  const gossip = { ...createServerConfig(1).gossip, lan: pool };

  it("does not bootstrap until the server with a conflicting expect value leaves [slow]", async () => {
    await using cluster = new TestCluster();
    const first = await cluster.add(1, { gossip, bootstrapExpect: 2 });
    const join = { ...createServerConfig(1).join, startJoin: [first.pools?.lan.address ?? ""] };
    const wrong = await cluster.add(2, { gossip, join, bootstrapExpect: 3 });
    const third = await cluster.add(3, { gossip, join, bootstrapExpect: 2 });
    await until("every server sees all three members", () =>
      cluster.nodes.every((node) => node.pools?.lan.members().length === 3),
    );
    for (const [name, values] of [
      ["s1", "3 instead of 2"],
      ["s2", "2 instead of 3"],
      ["s3", "3 instead of 2"],
    ] as const)
      await until(`${name} logs the conflict`, () =>
        cluster.warnings.some(
          (line) => line.startsWith(name) && line.includes(`expect value (${values})`),
        ),
      );
    assert.deepEqual(
      cluster.nodes.map((node) => node.raft.status().lastLogIndex),
      [0, 0, 0],
    );

    await wrong.leave();
    cluster.nodes.splice(cluster.nodes.indexOf(wrong), 1);

    await until(
      "the remaining two servers bootstrap",
      () => third.raft.status().configuration.servers.length === 2,
    );
    await cluster.waitForVoters(2);
  });
});
