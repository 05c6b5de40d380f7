import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { Applier } from "../../../src/cluster/raft/applier.ts";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import type { ReadOptions } from "../../../src/model/index.ts";
import { until } from "../../support/until.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

const key = utf8ToByteString("k");
const STALE = { ...READ, consistency: "stale" } as const;

describe("a leader that applies an entry later than a follower", () => {
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.start(3);
  });
  after(() => cluster[Symbol.asyncDispose]());

  const put = async (value: string): Promise<unknown> =>
    cluster.leader.backend.call("KV.Apply", {
      write: { verb: "set", key, value: Buffer.from(value), flags: 0n },
      options: WRITE,
    });
  const get = async (server: RunningServer, options: ReadOptions) => {
    const { value } = await server.backend.call("KV.Get", { key, options });
    return Buffer.from(value?.value ?? []).toString();
  };

  /** Lets a follower return "new", and keeps the leader at "old" until it runs a read barrier. */
  async function holdBackLeader(t: TestContext) {
    const { raft } = cluster.leader;
    const follower = cluster.followers[0] ?? assert.fail();
    const commits = t.mock.method(Applier.prototype, "commitTo");
    await put("old");
    await follower.raft.waitApplied(raft.status().commitIndex, 30_000);
    // The leader is the first server to learn of a commit.
    const first = commits.mock.calls.find(
      (call) => call.arguments[0] === raft.status().commitIndex,
    );
    const applier = first?.this as Applier;
    applier.pause();
    const resume = () => {
      t.mock.restoreAll();
      applier.resumeAt(applier.appliedIndex);
    };
    const written = put("new");
    t.after(async () => {
      resume();
      await written;
    });
    await until("the follower has the write", async () => (await get(follower, STALE)) === "new");
    await until("the leader holds the lease", () => raft.holdsLease());
    const readBarrier = raft.readBarrier.bind(raft);
    t.mock.method(raft, "readBarrier", () => {
      resume();
      return readBarrier();
    });
    return follower;
  }

  it("applies its committed entries before a default read", async (t) => {
    await holdBackLeader(t);
    assert.equal(await get(cluster.leader, READ), "new");
  });

  it("delays only that follower's default reads during a long command", async (t) => {
    const follower = await holdBackLeader(t);
    t.mock.getter(cluster.leader.state, "isApplying", () => true);
    assert.equal(await get(cluster.leader, READ), "old");
    assert.equal(await get(follower, READ), "new");
  });
});
