import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RaftEffectBuffer } from "../../../../../src/cluster/raft/core/outbox.ts";
import type { RaftLogEntry } from "../../../../../src/cluster/raft/core/types.ts";
import { asLogIndex, asTerm } from "../../../../../src/lib/util/ids.ts";

const entry = (index: number, term = 1): RaftLogEntry => ({
  kind: "noop",
  term: asTerm(term),
  index: asLogIndex(index),
});

describe("Outbox", () => {
  it("emits one persist per step, before other effects", () => {
    const out = new RaftEffectBuffer(asLogIndex(0));
    out.push({ kind: "apply", upTo: asLogIndex(1) });
    out.writeHardState({ term: asTerm(2), votedFor: undefined });
    out.writeEntries([entry(1)]);
    const [first, second, ...more] = out.take(asLogIndex(1));
    assert.deepEqual(first, {
      kind: "persist",
      sequence: 1,
      hardState: { term: 2, votedFor: undefined },
      truncateFrom: undefined,
      entries: [entry(1)],
    });
    assert.deepEqual([second?.kind, more.length], ["apply", 0]);
    assert.deepEqual(out.take(asLogIndex(1)), []);
  });

  it("advances the stable index as writes complete", () => {
    const out = new RaftEffectBuffer(asLogIndex(3));
    out.writeEntries([entry(4), entry(5)]);
    out.take(asLogIndex(5));
    out.writeEntries([entry(6)]);
    out.take(asLogIndex(6));
    assert.deepEqual([out.persisted(1), out.stable], [true, 5]);
    assert.deepEqual([out.persisted(1), out.stable], [false, 5]);
    assert.deepEqual([out.persisted(2), out.stable], [true, 6]);
  });

  it("does not mark entries as stable if they were truncated while their write was in progress", () => {
    const out = new RaftEffectBuffer(asLogIndex(3));
    out.writeEntries([entry(4), entry(5), entry(6)]);
    out.take(asLogIndex(6));
    out.truncateFrom(5);
    out.writeEntries([entry(5, 2)]);
    out.take(asLogIndex(5));
    out.persisted(1);
    assert.equal(out.stable, 4);
    out.persisted(2);
    assert.equal(out.stable, 5);
  });

  it("lowers the stable index on truncation", () => {
    const out = new RaftEffectBuffer(asLogIndex(9));
    out.truncateFrom(4);
    out.take(asLogIndex(3));
    assert.equal(out.stable, 3);
  });
});
