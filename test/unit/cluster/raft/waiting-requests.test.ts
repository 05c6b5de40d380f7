import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ProposalTracker } from "../../../../src/cluster/raft/proposals.ts";
import { ReadIndexBatcher } from "../../../../src/cluster/raft/read-index-batcher.ts";
import type { MonotonicMs } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asLogIndex, asTerm } from "../../../../src/lib/util/ids.ts";

/** Returns the result or the error code of each promise, or "waits". */
async function listOutcomes(...promises: Promise<unknown>[]): Promise<unknown[]> {
  const waits = setImmediate("waits");
  return Promise.all(
    promises.map((promise) => Promise.race([promise.catch(({ code }) => code), waits])),
  );
}

describe("a linearizable read", () => {
  function createBatcher(waitApplied = async (index: number) => asLogIndex(index)) {
    const batches: number[] = [];
    const reads = new ReadIndexBatcher({
      requestReadIndex: (batch) => batches.push(batch),
      waitApplied,
    });
    const read = (): Promise<number> => {
      const result = reads.add();
      result.catch(() => {});
      reads.flush();
      return result;
    };
    return { reads, read, batches };
  }

  it("does not share a confirmation that began before it arrived", async () => {
    const { reads, read, batches } = createBatcher();
    const [first, second] = [read(), read()];
    reads.ready(1, asLogIndex(5));
    assert.deepEqual(await listOutcomes(first, second), [5, "waits"]);
    reads.ready(2, asLogIndex(9));
    assert.deepEqual([await listOutcomes(second), batches], [[9], [1, 2]]);
  });

  it("ignores the confirmation of a batch that has failed", async () => {
    const { reads, read } = createBatcher();
    const [first, queued] = [read(), read()];
    reads.failAll();
    const later = read();
    reads.ready(1, asLogIndex(5));
    assert.deepEqual(await listOutcomes(first, queued, later), [
      "not-leader",
      "not-leader",
      "waits",
    ]);
    reads.ready(2, asLogIndex(9));
    assert.equal(await later, 9);
  });

  it("fails if its index is never applied", async () => {
    const { reads, read } = createBatcher(() => Promise.reject(new KvorumError("unavailable", "")));
    const result = read();
    reads.ready(1, asLogIndex(5));
    assert.deepEqual(await listOutcomes(result), ["unavailable"]);
  });
});

describe("an appended proposal", () => {
  /** Appends three proposals of 10 bytes at the indexes 1 to 3, in term 2. */
  function append() {
    const proposals = new ProposalTracker(30);
    const add = (): Promise<unknown> => proposals.add(new Uint8Array(10), 0 as MonotonicMs);
    const results = [add(), add(), add()];
    proposals.markAppended(proposals.take(), asLogIndex(1), asTerm(2));
    return { proposals, add, results };
  }

  it("does not get the result of another term's entry at its index", async () => {
    const { proposals, results } = append();
    assert.notEqual(proposals.applied(asLogIndex(1), asTerm(2)), undefined);
    assert.equal(proposals.applied(asLogIndex(2), asTerm(3)), undefined);
    assert.deepEqual(await listOutcomes(...results), ["waits", "leadership-lost", "waits"]);
  });

  it("outlasts the leadership only if it is committed", async () => {
    const { proposals, results } = append();
    proposals.rejectAppended(2);
    assert.deepEqual(await listOutcomes(...results), ["waits", "waits", "leadership-lost"]);
  });

  it("has an unknown outcome if a snapshot covers it", async () => {
    const { proposals, results } = append();
    proposals.rejectCoveredBySnapshot(2);
    const outcomes = await listOutcomes(...results);
    assert.deepEqual(outcomes, ["leadership-lost", "leadership-lost", "waits"]);
  });

  it("counts toward the limit of bytes until it has ended", async () => {
    const { proposals, add, results } = append();
    assert.deepEqual(await listOutcomes(add()), ["unavailable"]);
    proposals.applied(asLogIndex(1), asTerm(2));
    proposals.rejectAppended(2);
    const outcomes = await listOutcomes(add(), add(), add(), ...results);
    assert.deepEqual(outcomes.slice(0, 3), ["waits", "waits", "unavailable"]);
  });
});
