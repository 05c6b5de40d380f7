import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { asPromise } from "../../../src/lib/util/async/maybe-async.ts";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { BlockingQueryManager } from "../../../src/server/reads/blocking.ts";
import { until } from "../../support/until.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

const key = utf8ToByteString;
const put = async (node: RunningServer, name: string, value: string): Promise<unknown> =>
  node.backend.call("KV.Apply", {
    write: { verb: "set", key: key(name), value: Buffer.from(value), flags: 0n },
    options: WRITE,
  });
const get = async (node: RunningServer, name: string, options = {}) =>
  node.backend.call("KV.Get", { key: key(name), options: { ...READ, ...options } });

describe("a three-server cluster", () => {
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.start(3);
  });
  after(() => cluster[Symbol.asyncDispose]());

  const follower = (at = 0): RunningServer => {
    const node = cluster.followers[at];
    if (node === undefined) throw new Error("There is no such follower");
    return node;
  };

  it("accepts a write on any server and serves it from every other", async () => {
    for (const node of cluster.nodes) {
      await put(node, `by-${node.name}`, node.name);
      for (const other of cluster.nodes) {
        assert.equal((await get(other, `by-${node.name}`)).value?.value, node.name);
        assert.equal(
          (await get(other, `by-${node.name}`, { consistency: "consistent" })).value?.value,
          node.name,
        );
      }
    }
  });

  it("serves stale reads locally and reports the last leader contact", async () => {
    await put(cluster.leader, "old", "1");
    const node = follower();
    const response = await until("the write is replicated", async () => {
      const read = await get(node, "old", { consistency: "stale" });
      return read.value === undefined ? undefined : read;
    });

    assert.equal(response.meta.knownLeader, true);
    assert.ok(response.meta.lastContactMs >= 0 && response.meta.lastContactMs < 60_000);
  });

  it("prefixes errors from the leader as Consul does", async () => {
    const session = {
      id: "",
      name: "",
      node: "s1",
      lockDelayNs: 0,
      behavior: "release",
      ttl: "1ms",
      nodeChecks: [],
      serviceChecks: undefined,
    } as const;
    const message = "Invalid Session TTL '1000000', must be between [200ms=24h0m0s]";

    await assert.rejects(
      async () => follower().backend.call("Session.Create", { session, options: WRITE }),
      { message: `rpc error making call: ${message}` },
    );
    await assert.rejects(
      async () => cluster.leader.backend.call("Session.Create", { session, options: WRITE }),
      { message },
    );
  });

  it("validates sessions on the leader", async () => {
    const session = {
      id: "",
      name: "",
      node: "",
      lockDelayNs: 0,
      behavior: "explode",
      ttl: "",
      nodeChecks: [],
      serviceChecks: undefined,
    } as const;
    const create = async (node: string) =>
      follower().backend.call("Session.Create", { session: { ...session, node }, options: WRITE });

    await assert.rejects(create(""), { message: "rpc error making call: Must provide Node" });
    await assert.rejects(create("s1"), {
      message: "rpc error making call: Invalid Behavior setting 'explode'",
    });
  });

  it("returns snapshot errors without a prefix, as Consul does", async () => {
    const body = (async function* () {
      yield Buffer.from("rubbish");
    })();

    await assert.rejects(async () => follower().backend.restoreSnapshot({ options: WRITE, body }), {
      message: "failed to decompress snapshot: unexpected EOF",
    });
  });

  it("wakes a forwarded blocking query and cancels one whose client disconnects", async () => {
    await put(cluster.leader, "far", "1");
    const { meta } = await get(follower(), "far");
    const waiting = get(follower(), "far", { minIndex: meta.index, maxWaitMs: 60_000 });
    let cancel: (() => void) | undefined;
    const request = {
      key: key("far"),
      options: { ...READ, minIndex: meta.index + 1_000, maxWaitMs: 60_000 },
    };
    const left = asPromise(() =>
      follower(1).backend.call("KV.Get", request, (run) => {
        cancel = run;
      }),
    );
    const rejected = assert.rejects(left);
    await until("the query can be cancelled", () => cancel !== undefined);

    cancel?.();
    await put(follower(1), "far", "2");

    assert.equal((await waiting).value?.value, "2");
    await rejected;
  });

  it("lets a forwarded query wait for a max_query_time above the default, but no longer", async (t) => {
    const waitMs = t.mock.method(BlockingQueryManager.prototype, "waitMs", () => 1);
    await put(cluster.leader, "long", "1");
    const { meta } = await get(follower(), "long");
    await get(follower(), "long", { minIndex: meta.index, maxWaitMs: 7_200_000 });
    const granted = waitMs.mock.calls.at(-1)?.arguments[0]?.maxWaitMs ?? 0;
    assert.ok(granted > 3_000_000 && granted <= 3_600_000, `${granted} ms`);
  });

  it("reports members, peers and health", async () => {
    const peers = await follower().backend.call("Status.Peers", { datacenter: "" });
    assert.deepEqual([...peers].sort(), cluster.nodes.map((node) => node.rpcAddress).sort());
    assert.equal(
      await follower().backend.call("Status.Leader", { datacenter: "" }),
      cluster.leader.rpcAddress,
    );
    assert.deepEqual(
      follower()
        .members()
        .map((member) => [member.name, member.status]),
      [
        ["s1", "alive"],
        ["s2", "alive"],
        ["s3", "alive"],
      ],
    );
    const health = await until("all servers are healthy", async () => {
      const response = await follower().backend.call("Operator.AutopilotHealth", { options: READ });
      return response.healthy && response.servers.length === 3 && response.failureTolerance > 0
        ? response
        : undefined;
    });
    assert.equal(health.failureTolerance, 1);
  });

  it("transfers leadership on request and moves blocking queries to the new leader", async () => {
    await put(cluster.leader, "moving", "1");
    const oldLeader = cluster.leader;
    const { meta } = await get(oldLeader, "moving");
    const waiting = get(oldLeader, "moving", { minIndex: meta.index, maxWaitMs: 60_000 });
    const successor = follower();

    await oldLeader.backend.call("Operator.RaftTransferLeader", {
      id: successor.id,
      options: WRITE,
    });
    await until(
      "the transfer target is the leader",
      () => successor.raft.status().role === "leader",
      60_000,
      5,
    );
    await put(successor, "moving", "2");

    assert.equal((await waiting).value?.value, "2");
  });

  it("accepts a write on the old leader during a transfer", async () => {
    const { leader } = cluster;
    const handedOver = leader.raft.transferLeadership();
    assert.equal(await put(leader, "meanwhile", "1"), true);
    await handedOver;
  });

  it("restores a snapshot on all servers with monotonic indexes", async () => {
    await put(cluster.leader, "kept", "in the snapshot");
    const { chunks } = await follower().backend.saveSnapshot({ options: READ });
    const bytes: Uint8Array[] = [];
    for await (const chunk of chunks) bytes.push(chunk);
    await put(cluster.leader, "kept", "overwritten");
    await put(cluster.leader, "added", "afterwards");
    const { meta } = await get(cluster.leader, "added");

    await follower().backend.restoreSnapshot({ options: WRITE, body: streamOf(bytes) });

    for (const node of cluster.nodes) {
      await until(
        `${node.name} has the restored value`,
        async () =>
          (await get(node, "kept", { consistency: "stale" })).value?.value === "in the snapshot",
      );
      assert.equal((await get(node, "added", { consistency: "stale" })).value, undefined);
    }
    await put(follower(), "later", "1");
    assert.ok((await get(follower(), "later")).meta.index > meta.index);
    await assert.rejects(async () =>
      follower().backend.restoreSnapshot({
        options: WRITE,
        body: streamOf([Buffer.from("rubbish")]),
      }),
    );
    assert.equal((await get(follower(), "kept")).value?.value, "in the snapshot");
  });

  it("keeps its data and elects a new leader after the leader stops", async () => {
    await put(cluster.leader, "survivor", "1");
    const old = cluster.leader;
    await cluster.stop(old);

    const node = cluster.nodes[0];
    assert.ok(node !== undefined);
    assert.equal((await get(node, "survivor")).value?.value, "1");
    assert.equal(await put(node, "afterwards", "1"), true);
  });

  it("fails with No cluster leader without a quorum but still serves stale reads", async () => {
    const last = follower();
    await cluster.stop(cluster.leader);
    await until("there is no leader", () => last.raft.status().leader === undefined, 60_000, 10);

    await assert.rejects(put(last, "x", "1"), { code: "no-leader", message: "No cluster leader" });
    await assert.rejects(get(last, "survivor"), { message: "No cluster leader" });
    const { value, meta } = await get(last, "survivor", { consistency: "stale" });
    assert.equal(value?.value, "1");
    assert.equal(meta.knownLeader, false);
    assert.equal(await last.backend.call("Status.Leader", { datacenter: "" }), "");
  });
});

describe("operator Raft commands", () => {
  it("removes a server from Raft and the catalog, and adds it again [slow]", async () => {
    await using cluster = await TestCluster.start(3);
    const victim = cluster.followers[0];
    assert.ok(victim !== undefined);

    await cluster.leader.backend.call("Operator.RaftRemovePeer", {
      id: victim.id,
      address: "",
      options: WRITE,
    });
    await cluster.stop(victim);

    assert.equal((await cluster.leader.backend.call("Status.Peers", { datacenter: "" })).length, 2);
    await until("its node is deregistered", async () => {
      const { value } = await cluster.leader.backend.call("Catalog.Nodes", {
        nodeMeta: {},
        near: "",
        options: READ,
      });
      return !value.some((node) => node.node === victim.name);
    });
    const again = await cluster.add(Number(victim.name.slice(1)));
    const added = await cluster.leader.backend.call("Operator.RaftAddPeer", {
      address: again.rpcAddress,
      options: WRITE,
    });
    assert.equal(added.id, victim.id);
    await cluster.waitForVoters(3);
    await put(again, "back", "1");
  });

  it("rejects adding a server that already has a log or is unreachable", async () => {
    await using cluster = await TestCluster.start(1);
    await using other = await TestCluster.start(1, {
      nodeId: "00000000-0000-4000-8000-0000000000ff",
      nodeName: "other",
    });
    const add = async (address: string) =>
      cluster.leader.backend.call("Operator.RaftAddPeer", { address, options: WRITE });

    await assert.rejects(add(other.leader.rpcAddress), { code: "conflict" });
    await assert.rejects(add("127.0.0.1:1"), /Cannot add server at "127.0.0.1:1"/);
  });
});

async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield chunk;
}
