import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_TIMING } from "../../../../../src/cluster/raft/core/index.ts";
import { Cluster, id } from "./cluster.ts";

const { electionTicks, heartbeatTicks } = DEFAULT_TIMING;
const last = (cluster: Cluster, name: string, kind: string): unknown =>
  cluster.at(name).effects.findLast((effect) => effect.kind === kind);

describe("RaftCore, leadership transfer (thesis §3.10)", () => {
  it("transfers leadership in one round trip even though followers recently heard from the leader", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.step("a", { kind: "transfer", to: id("c") });
    cluster.settle();
    assert.deepEqual([cluster.leaders, cluster.at("a").core.leader], [["c"], "c"]);
  });

  it("catches up the target first and rejects proposals in the meantime", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.stuck.add("c");
    cluster.propose("a", "x");
    cluster.step("a", { kind: "transfer", to: id("c") });
    cluster.settle();
    assert.deepEqual(cluster.leaders, ["a"]);
    cluster.propose("a", "y");
    assert.deepEqual((last(cluster, "a", "refused") as { code: string }).code, "not-leader");
    cluster.stuck.clear();
    cluster.settle();
    assert.deepEqual([cluster.leaders, cluster.at("c").content], [["c"], ["x"]]);
  });

  it("picks the most up-to-date voter when no target is specified", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.stuck.add("b");
    cluster.propose("a", "x").settle();
    cluster.step("a", { kind: "transfer", to: undefined });
    cluster.stuck.clear();
    cluster.settle();
    assert.deepEqual(cluster.leaders, ["c"]);
  });

  it("aborts the transfer after an election timeout and keeps leading", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.isolate("c");
    cluster.step("a", { kind: "transfer", to: id("c") });
    cluster.run(electionTicks);
    assert.deepEqual(last(cluster, "a", "transfer-failed"), {
      kind: "transfer-failed",
      to: "c",
      reason: "it did not take over in time",
    });
    cluster.propose("a", "x").settle();
    assert.deepEqual(cluster.at("a").content, ["x"]);
  });

  for (const [to, why] of [
    [id("a"), "itself"],
    [id("z"), "a non-member"],
  ] as const) {
    it(`rejects a transfer to ${why}`, () => {
      const cluster = Cluster.of(3).elect("a");
      cluster.step("a", { kind: "transfer", to });
      assert.equal((last(cluster, "a", "refused") as { code: string }).code, "conflict");
    });
  }

  it("rejects a concurrent transfer and a transfer from a follower", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.step("a", { kind: "transfer", to: id("b") });
    cluster.step("a", { kind: "transfer", to: id("c") });
    assert.equal((last(cluster, "a", "refused") as { code: string }).code, "conflict");
    cluster.step("c", { kind: "transfer", to: id("b") });
    assert.equal((last(cluster, "c", "refused") as { code: string }).code, "not-leader");
  });
});

describe("RaftCore, resigning leader", () => {
  it("hands off leadership and halts on resign", () => {
    const cluster = Cluster.of(3).elect("a").run(heartbeatTicks);
    cluster.step("a", { kind: "resign" });
    cluster.settle();
    assert.equal(cluster.leaders.length, 1);
    assert.deepEqual(cluster.at("a").core.step({ kind: "tick", elapsed: 1 }), []);
    assert.equal(cluster.at("a").core.holdsLease(0), false);
  });
});
