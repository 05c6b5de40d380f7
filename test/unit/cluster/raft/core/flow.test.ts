import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_TIMING } from "../../../../../src/cluster/raft/core/index.ts";
import {
  MAX_APPEND_BYTES,
  MAX_APPEND_ENTRIES,
  MAX_INFLIGHT_BYTES,
  MAX_INFLIGHT_MESSAGES,
} from "../../../../../src/cluster/raft/core/limits.ts";
import type { AppendEntriesRequest } from "../../../../../src/cluster/raft/core/messages.ts";
import { Cluster, id, text } from "./cluster.ts";

const { heartbeatTicks } = DEFAULT_TIMING;

function appends(cluster: Cluster, to = "b"): AppendEntriesRequest[] {
  return cluster.inFlight.flatMap((letter) =>
    letter.to === to && letter.message.kind === "append" ? [letter.message] : [],
  );
}

describe("RaftCore, batching and pipelining (thesis §10.2)", () => {
  it("shares one append message and entry array across up-to-date peers and the disk write", () => {
    const cluster = Cluster.of(3).elect("a").propose("a", "x", "y", "z");
    const [b, c] = [appends(cluster, "b"), appends(cluster, "c")];
    assert.deepEqual([b.length, c.length, b[0]?.entries.length], [1, 1, 3]);
    assert.equal(b[0], c[0]);
    const write = cluster.at("a").writes.at(-1);
    assert.equal(write?.kind === "persist" && write.entries, b[0]?.entries);
  });

  it("pipelines appends up to the in-flight message limit", () => {
    const cluster = Cluster.of(3).elect("a");
    for (let n = 0; n < MAX_INFLIGHT_MESSAGES + 10; n++) cluster.propose("a", `${n}`);
    assert.equal(appends(cluster).length, MAX_INFLIGHT_MESSAGES);
    cluster.settle();
    assert.equal(cluster.at("b").content.length, MAX_INFLIGHT_MESSAGES + 10);
  });

  it("pipelines appends up to the in-flight byte limit", () => {
    const cluster = Cluster.of(3).elect("a");
    const data = Buffer.alloc(MAX_APPEND_BYTES);
    for (let n = 0; n < 20; n++) cluster.step("a", { kind: "propose", commands: [data] });
    assert.ok(appends(cluster).length <= MAX_INFLIGHT_BYTES / MAX_APPEND_BYTES);
    cluster.settle();
    assert.equal(cluster.at("b").content.length, 20);
  });

  it("splits appends by entry count and size, and sends an oversized entry alone", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.step("a", {
      kind: "propose",
      commands: Array.from({ length: MAX_APPEND_ENTRIES + 1 }, () => text("x")),
    });
    assert.deepEqual(
      appends(cluster).map((message) => message.entries.length),
      [MAX_APPEND_ENTRIES, 1],
    );
    cluster.settle();
    const large = Buffer.alloc(2 * MAX_APPEND_BYTES);
    cluster.step("a", { kind: "propose", commands: [text("small"), large, text("small")] });
    assert.deepEqual(
      appends(cluster).map((message) => message.entries.length),
      [1, 1, 1],
    );
  });

  it("pauses replication to a peer in the probe state", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.step("a", { kind: "unreachable", id: id("b") });
    cluster.propose("a", "x").propose("a", "y");
    assert.deepEqual([appends(cluster, "b").length, appends(cluster, "c").length], [0, 2]);
    cluster.run(heartbeatTicks);
    assert.deepEqual(cluster.at("b").content, ["x", "y"]);
  });

  it("detects a lost append through heartbeats", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.cut.add("a>b");
    cluster.propose("a", "x").settle();
    cluster.heal();
    cluster.run(4 * heartbeatTicks);
    assert.deepEqual(cluster.at("b").content, ["x"]);
  });

  it("does not resend entries to a follower with a slow disk", () => {
    const cluster = Cluster.of(3).elect("a");
    cluster.stuck.add("b");
    let bytes = 0;
    cluster.watch = ({ to, message }) => {
      if (to === "b" && message.kind === "append") bytes += message.entries.length;
      return true;
    };
    cluster
      .propose("a", "x")
      .settle()
      .run(8 * heartbeatTicks);
    assert.equal(bytes, 1);
  });

  it("notifies followers of a commit immediately when no append follows", () => {
    const cluster = Cluster.of(3).elect("a").propose("a", "x").settle();
    assert.deepEqual(cluster.at("c").content, ["x"]);
  });
});
