import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CommitNews } from "../../../../src/cluster/raft/commit-news.ts";
import type { RaftMessage } from "../../../../src/cluster/raft/core/index.ts";
import { COMMIT_NEWS_MS } from "../../../../src/cluster/raft/limits.ts";
import { asIndex, asNodeId, asTerm, type NodeId } from "../../../../src/lib/util/ids.ts";
import { HandClock } from "../../../support/hand-clock.ts";

const B = asNodeId("b");
const term = asTerm(1);
const commit = (index: number): RaftMessage => ({ kind: "commit", term, commit: asIndex(index) });
const append = (index: number): RaftMessage => ({ kind: "append", term, prevIndex: asIndex(index), prevTerm: term, commit: asIndex(index), entries: [] });

function newsAt(): { readonly clock: HandClock; readonly news: CommitNews; readonly sent: [NodeId, RaftMessage][] } {
  const clock = new HandClock();
  const sent: [NodeId, RaftMessage][] = [];
  return { clock, sent, news: new CommitNews(clock, (to, message) => sent.push([to, message])) };
}

describe("what is committed", () => {
  it("is told at once after a single write", () => {
    const { clock, news } = newsAt();
    clock.turn(100);
    assert.equal(news.passes(B, append(1)), true);
    assert.equal(news.passes(B, commit(2)), true);
  });

  it("travels with the next write of a row, or alone when none comes in time", () => {
    const { clock, news, sent } = newsAt();
    clock.turn(100);
    news.passes(B, append(1));
    clock.turn(102);
    news.passes(B, append(2));
    assert.equal(news.passes(B, commit(3)), false);
    clock.turn(104);
    assert.equal(news.passes(B, append(3)), true);
    clock.turn(105);
    assert.equal(news.passes(B, commit(4)), false);
    clock.turn(105 + COMMIT_NEWS_MS - 1);
    assert.deepEqual(sent, []);
    clock.turn(105 + COMMIT_NEWS_MS);
    assert.deepEqual(sent, [[B, commit(4)]]);
  });
});
