import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ENTRY_OVERHEAD_BYTES } from "../../../../../src/cluster/raft/core/limits.ts";
import { getEntrySizeBytes, InMemoryRaftLog } from "../../../../../src/cluster/raft/core/log.ts";
import { dropEntriesIfSnapshotConflicts } from "../../../../../src/cluster/raft/core/state.ts";
import type { RaftLogEntry, SnapshotMeta } from "../../../../../src/cluster/raft/core/types.ts";
import { asLogIndex, asTerm } from "../../../../../src/lib/util/ids.ts";
import { voters } from "./cluster.ts";

/** Builds ten-byte entries with these terms, starting at index `first`. */
function entries(terms: readonly number[], first = 1): RaftLogEntry[] {
  return terms.map((term, at) => ({
    kind: "command",
    term: asTerm(term),
    index: asLogIndex(first + at),
    data: Buffer.alloc(10),
  }));
}
const EACH = 10 + ENTRY_OVERHEAD_BYTES;
const at = (
  index: number,
  term: number,
): { readonly index: ReturnType<typeof asLogIndex>; readonly term: ReturnType<typeof asTerm> } => ({
  index: asLogIndex(index),
  term: asTerm(term),
});
const meta = (index: number, term: number): SnapshotMeta => ({
  ...at(index, term),
  configuration: voters("a"),
  configurationIndex: asLogIndex(1),
});

describe("InMemoryRaftLog", () => {
  it("begins empty, at index 0 of term 0", () => {
    const log = new InMemoryRaftLog([], undefined);
    assert.deepEqual(
      [log.firstIndex, log.lastIndex, log.lastTerm, log.termAt(0), log.termAt(1), log.bytes],
      [1, 0, 0, 0, undefined, 0],
    );
  });

  it("continues after a snapshot", () => {
    const log = new InMemoryRaftLog([], at(7, 3));
    assert.deepEqual(
      [log.firstIndex, log.lastIndex, log.lastTerm, log.termAt(6)],
      [8, 7, 3, undefined],
    );
  });

  it("returns no term for the index before the first entry when the log overlaps the snapshot", () => {
    const log = new InMemoryRaftLog(entries([2, 2, 3], 5), at(6, 2));
    assert.deepEqual([log.firstIndex, log.termAt(4), log.termAt(5)], [5, undefined, 2]);
  });

  for (const [lastIndex, lastTerm, upToDate] of [
    [3, 2, true],
    [4, 2, true],
    [1, 3, true],
    [2, 2, false],
    [9, 1, false],
  ] as const) {
    it(`considers a log ending at index ${lastIndex}, term ${lastTerm} ${upToDate ? "" : "not "}up to date when its own ends at index 3, term 2 (Raft paper §5.4.1)`, () => {
      assert.equal(
        new InMemoryRaftLog(entries([1, 1, 2]), undefined).isUpToDate(
          asLogIndex(lastIndex),
          asTerm(lastTerm),
        ),
        upToDate,
      );
    });
  }

  for (const [maxEntries, maxBytes, count] of [
    [10, 1e6, 4],
    [2, 1e6, 2],
    [10, 3 * EACH, 3],
    [10, 3 * EACH - 1, 2],
    [10, 1, 1],
  ] as const) {
    it(`returns ${count} of 4 entries when a slice is limited to ${maxEntries} entries and ${maxBytes} bytes`, () => {
      assert.equal(
        new InMemoryRaftLog(entries([1, 1, 1, 1, 1]), undefined).slice(2, maxEntries, maxBytes)
          .length,
        count,
      );
    });
  }

  it("tracks its size across append, truncate, compact and reset", () => {
    const log = new InMemoryRaftLog(entries([1, 1, 1]), undefined);
    log.append(entries([2, 2], 4));
    log.truncateFrom(5);
    log.compact(asLogIndex(2));
    assert.deepEqual([log.firstIndex, log.lastIndex, log.bytes], [3, 4, 2 * EACH]);
    assert.equal(log.termAt(2), 1);
    log.reset(asLogIndex(9), asTerm(4));
    assert.deepEqual([log.firstIndex, log.lastIndex, log.lastTerm, log.bytes], [10, 9, 4, 0]);
  });

  it("asserts on gaps and out-of-range truncation or compaction", () => {
    const log = new InMemoryRaftLog(entries([1]), undefined);
    assert.throws(() => log.append(entries([1], 3)), /without a gap/);
    assert.throws(() => log.truncateFrom(0), /never truncated/);
    assert.throws(() => log.compact(asLogIndex(5)), /the compaction index is within the log/);
  });

  it("finds the first index of a term and the last index at or below a term (Raft paper §5.3)", () => {
    const log = new InMemoryRaftLog(entries([1, 1, 2, 2, 2, 5]), undefined);
    assert.deepEqual([log.firstOfTermAt(5), log.firstOfTermAt(2), log.firstOfTermAt(6)], [3, 1, 6]);
    assert.deepEqual(
      [
        log.lastWithTermAtMost(asTerm(2), 6),
        log.lastWithTermAtMost(asTerm(4), 5),
        log.lastWithTermAtMost(asTerm(0), 6),
      ],
      [5, 5, 0],
    );
  });

  for (const [tail, limit, cut] of [
    [{ entries: 2, bytes: 1e6 }, 6, 4],
    [{ entries: 2, bytes: 1e6 }, 3, 3],
    [{ entries: 100, bytes: 1e6 }, 6, 0],
    [{ entries: 100, bytes: 2 * EACH }, 6, 4],
    [{ entries: 0, bytes: 1e6 }, 6, 6],
  ] as const) {
    it(`compacts up to index ${cut} when retaining ${tail.entries} entries or ${tail.bytes} bytes, with a maximum index of ${limit}`, () => {
      assert.equal(
        new InMemoryRaftLog(entries([1, 1, 1, 1, 1, 1]), undefined).getCompactionIndex(
          tail,
          asLogIndex(limit),
        ),
        cut,
      );
    });
  }

  it("counts only the overhead for a no-op entry", () => {
    assert.equal(getEntrySizeBytes({ kind: "noop", ...at(1, 1) }), ENTRY_OVERHEAD_BYTES);
  });
});

describe("dropEntriesIfSnapshotConflicts", () => {
  for (const [terms, first, snapshot, kept] of [
    [[1, 1], 1, undefined, 2],
    [[1, 1, 2], 1, meta(2, 1), 3],
    [[1, 1, 2], 1, meta(2, 2), 0],
    [[1, 1], 1, meta(5, 2), 0],
    [[3, 3], 6, meta(5, 2), 2],
    [[1, 2], 4, meta(5, 2), 2],
  ] as const) {
    it(`keeps ${kept} of ${terms.length} entries when the log starts at index ${first} and there is ${snapshot === undefined ? "no snapshot" : `a snapshot at index ${snapshot.index}`}`, () => {
      assert.equal(dropEntriesIfSnapshotConflicts(entries(terms, first), snapshot).length, kept);
    });
  }
});
