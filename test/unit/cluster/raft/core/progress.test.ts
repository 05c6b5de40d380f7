import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  MAX_INFLIGHT_BYTES,
  MAX_INFLIGHT_MESSAGES,
} from "../../../../../src/cluster/raft/core/limits.ts";
import { Progress } from "../../../../../src/cluster/raft/core/progress.ts";
import { asLogIndex, asTerm } from "../../../../../src/lib/util/ids.ts";
import { id, voters } from "./cluster.ts";

const fresh = (): Progress => new Progress(id("b"), true, asLogIndex(5), 0);

describe("Progress", () => {
  it("starts in the probe state with one append at a time", () => {
    const peer = fresh();
    assert.deepEqual([peer.state, peer.match, peer.next, peer.ready], ["probe", 0, 5, true]);
    peer.sentUpTo(asLogIndex(5), 10, 3);
    assert.deepEqual([peer.ready, peer.next, peer.pausedAt], [false, 5, 3]);
  });

  it("pipelines in the replicate state and rewinds on returning to probe", () => {
    const peer = fresh();
    peer.acked(asLogIndex(4));
    peer.toReplicate();
    peer.sentUpTo(asLogIndex(7), 10, 0);
    peer.sentUpTo(asLogIndex(9), 10, 0);
    assert.deepEqual([peer.next, peer.inflight], [10, 2]);
    peer.acked(asLogIndex(7));
    assert.deepEqual([peer.match, peer.next, peer.inflight], [7, 10, 1]);
    peer.toProbe(asLogIndex(8));
    assert.deepEqual([peer.state, peer.next, peer.inflight, peer.ready], ["probe", 8, 0, true]);
  });

  it("pauses at the in-flight limits and resumes after an ack", () => {
    const peer = fresh();
    peer.toReplicate();
    for (let n = 1; n <= MAX_INFLIGHT_MESSAGES; n++) peer.sentUpTo(asLogIndex(n), 1, 0);
    assert.equal(peer.ready, false);
    peer.acked(asLogIndex(1));
    assert.equal(peer.ready, true);

    const heavy = fresh();
    heavy.toReplicate();
    heavy.sentUpTo(asLogIndex(1), MAX_INFLIGHT_BYTES, 0);
    assert.equal(heavy.ready, false);
    heavy.acked(asLogIndex(1));
    assert.equal(heavy.ready, true);
  });

  it("frees the bytes of each acknowledged append, and all bytes in a new state", () => {
    const peer = fresh();
    peer.toReplicate();
    peer.sentUpTo(asLogIndex(1), MAX_INFLIGHT_BYTES, 0);
    peer.toReplicate();
    peer.sentUpTo(asLogIndex(1), 1, 0);
    peer.sentUpTo(asLogIndex(2), MAX_INFLIGHT_BYTES + 1, 0);
    peer.acked(asLogIndex(1));
    assert.equal(peer.ready, false);
    peer.acked(asLogIndex(2));
    assert.equal(peer.ready, true);
  });

  it("ignores a stale ack", () => {
    const peer = fresh();
    peer.acked(asLogIndex(9));
    peer.acked(asLogIndex(3));
    assert.deepEqual([peer.match, peer.next], [9, 10]);
  });

  it("sends no appends during a snapshot transfer", () => {
    const peer = fresh();
    const meta = {
      index: asLogIndex(3),
      term: asTerm(1),
      configuration: voters("a"),
      configurationIndex: asLogIndex(1),
    };
    peer.toSnapshot({ meta, sizeBytes: 10, acked: 0, sent: 0, progressAt: 0 });
    assert.deepEqual([peer.state, peer.ready], ["snapshot", false]);
    peer.toReplicate();
    assert.equal(peer.sending, undefined);
  });
});
