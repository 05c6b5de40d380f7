import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CommitNoticeCoalescer } from "../../../../src/cluster/raft/commit-coalescer.ts";
import type { RaftMessage } from "../../../../src/cluster/raft/core/index.ts";
import { COMMIT_NOTICE_DELAY_MS } from "../../../../src/cluster/raft/limits.ts";
import { asLogIndex, asNodeId, asTerm, type NodeId } from "../../../../src/lib/util/ids.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const B = asNodeId("b");
const term = asTerm(1);
const commit = (index: number): RaftMessage => ({
  kind: "commit",
  term,
  commit: asLogIndex(index),
});
const append = (index: number): RaftMessage => ({
  kind: "append",
  term,
  prevIndex: asLogIndex(index),
  prevTerm: term,
  commit: asLogIndex(index),
  entries: [],
});

function setUp(): {
  readonly clock: ManualClock;
  readonly news: CommitNoticeCoalescer;
  readonly sent: [NodeId, RaftMessage][];
} {
  const clock = new ManualClock();
  const sent: [NodeId, RaftMessage][] = [];
  return {
    clock,
    sent,
    news: new CommitNoticeCoalescer(clock, (to, message) => sent.push([to, message])),
  };
}

describe("CommitNoticeCoalescer", () => {
  it("sends a commit notice immediately after an isolated write", () => {
    const { clock, news } = setUp();
    clock.advanceTo(100);
    assert.equal(news.shouldSendNow(B, append(1)), true);
    assert.equal(news.shouldSendNow(B, commit(2)), true);
  });

  it("sends a delayed notice on request, unless an append has carried the index", () => {
    const { news, sent } = setUp();
    news.shouldSendNow(B, append(2));
    news.shouldSendNow(B, commit(3));
    news.announce(2);
    assert.equal(sent.length, 0);
    news.announce(3);
    assert.deepEqual(sent, [[B, commit(3)]]);
  });

  it("delays a commit notice during a burst and drops it if the next append carries the commit index", () => {
    const { clock, news, sent } = setUp();
    clock.advanceTo(100);
    news.shouldSendNow(B, append(1));
    clock.advanceTo(102);
    news.shouldSendNow(B, append(2));
    assert.equal(news.shouldSendNow(B, commit(3)), false);
    clock.advanceTo(104);
    assert.equal(news.shouldSendNow(B, append(3)), true);
    clock.advanceTo(105);
    assert.equal(news.shouldSendNow(B, commit(4)), false);
    clock.advanceTo(105 + COMMIT_NOTICE_DELAY_MS - 1);
    assert.deepEqual(sent, []);
    clock.advanceTo(105 + COMMIT_NOTICE_DELAY_MS);
    assert.deepEqual(sent, [[B, commit(4)]]);
  });
});
