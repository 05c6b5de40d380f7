import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { type MaybeAsync, SyncFuture } from "../../../src/lib/util/async/maybe-async.ts";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import type { MethodResponse, ReadOptions } from "../../../src/model/index.ts";
import { until } from "../../support/until.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

type Found = MethodResponse<"KV.Get">;

describe("synchronous read fast path", () => {
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.start(3);
  });
  after(() => cluster[Symbol.asyncDispose]());

  const follower = (): RunningServer => {
    const found = cluster.nodes.find((node) => node !== cluster.leader);
    assert.ok(found);
    return found;
  };
  const put = async (node: RunningServer, name: string, value: string): Promise<unknown> =>
    node.backend.call("KV.Apply", {
      write: { verb: "set", key: utf8ToByteString(name), value: Buffer.from(value), flags: 0n },
      options: WRITE,
    });
  const readKey = (
    node: RunningServer,
    name: string,
    options: Partial<ReadOptions> = {},
    onCancel?: (cancel: () => void) => void,
  ) =>
    node.backend.call(
      "KV.Get",
      { key: utf8ToByteString(name), options: { ...READ, ...options } },
      onCancel,
    );
  const expectSync = (found: MaybeAsync<Found>): Found => {
    assert.ok(!(found instanceof SyncFuture || found instanceof Promise));
    return found;
  };
  /** Retries, because a leader on a busy machine occasionally loses its lease for a moment. */
  const atLeader = (
    name: string,
    options: Partial<ReadOptions> = {},
    onCancel?: (cancel: () => void) => void,
  ): Promise<{ readonly found: Found | SyncFuture<Found> }> =>
    until("the leader holds its lease", () => {
      const found = readKey(cluster.leader, name, options, onCancel);
      return found instanceof Promise ? undefined : { found };
    });
  const indexOf = async (name: string): Promise<number> =>
    expectSync((await atLeader(name)).found).meta.index;
  const startBlockingRead = async (
    name: string,
    minIndex: number,
    maxWaitMs: number,
    onCancel?: (cancel: () => void) => void,
  ): Promise<{ readonly later: SyncFuture<Found> }> => {
    const { found } = await atLeader(name, { minIndex, maxWaitMs }, onCancel);
    assert.ok(found instanceof SyncFuture);
    // Wrap the result, because returning a thenable directly would cause it to be awaited.
    return { later: found };
  };

  it("responds synchronously on the leader, and on a follower for stale reads", async () => {
    await put(cluster.leader, "a", "1");
    assert.equal(expectSync((await atLeader("a")).found).value?.value, "1");
    await until(
      "the write is replicated to the follower",
      () => expectSync(readKey(follower(), "a", { consistency: "stale" })).value?.value === "1",
    );
    assert.equal(
      expectSync(readKey(follower(), "a", { consistency: "stale" })).meta.knownLeader,
      true,
    );
  });

  it("returns a promise when the leader or a quorum must be contacted", async () => {
    const reads = [
      readKey(follower(), "a"),
      readKey(follower(), "a", { consistency: "stale", maxStaleMs: -1 }),
      readKey(cluster.leader, "a", { consistency: "consistent" }),
    ];
    for (const found of reads) {
      assert.ok(found instanceof Promise);
      assert.equal((await found).value?.value, "1");
    }
    await assert.rejects(async () => readKey(cluster.leader, "a", { datacenter: "elsewhere" }), {
      code: "unknown-datacenter",
    });
  });

  it("wakes a blocking query only when its key changes", async () => {
    await put(cluster.leader, "b", "1");
    const { later } = await startBlockingRead("b", await indexOf("b"), 600_000);
    const responses: Found[] = [];
    later.on(
      (found) => responses.push(found),
      (error) => assert.fail(String(error)),
    );
    await put(cluster.leader, "other", "1");
    assert.equal(responses.length, 0);
    await put(cluster.leader, "b", "2");
    await until("the blocking query returns", () => responses.length === 1);
    assert.equal(responses[0]?.value?.value, "2");
  });

  it("ends a blocking query at its deadline or on cancellation", async () => {
    await put(cluster.leader, "c", "1");
    const index = await indexOf("c");
    assert.equal((await (await startBlockingRead("c", index, 50)).later).meta.index, index);
    let cancel = (): void => assert.fail("no cancel callback was registered");
    const { later } = await startBlockingRead("c", index, 600_000, (run) => {
      cancel = run;
    });
    cancel();
    await assert.rejects(later.promise(), { code: "unavailable" });
  });

  it("continues a blocking query on the new leader after a leadership transfer", async () => {
    await put(cluster.leader, "moving", "1");
    const waiting = (
      await startBlockingRead("moving", await indexOf("moving"), 600_000)
    ).later.promise();
    const successor = follower();
    await cluster.leader.backend.call("Operator.RaftTransferLeader", {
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
});
