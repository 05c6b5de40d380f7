import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { PersistEffect, RaftMessage } from "../../../../src/cluster/raft/core/index.ts";
import { LogWriteQueue } from "../../../../src/cluster/raft/log-write-queue.ts";
import { asLogIndex, asNodeId, asTerm } from "../../../../src/lib/util/ids.ts";
import { SimRandom } from "../../../sim/engine/random.ts";
import { FakeClock, FakeDisk } from "./fakes.ts";

/** A queue whose disk completes a write only on request, beside a disk that gets each at once. */
function createQueue() {
  const [disk, reference] = [new FakeDisk(), new FakeDisk()];
  const waiting: { resolve(): void; reject(error: Error): void }[] = [];
  disk.gate = () => new Promise((resolve, reject) => waiting.push({ resolve, reject }));
  const describeDisk = ({ hardState, commitIndex, entries }: FakeDisk) =>
    JSON.stringify([hardState, commitIndex, entries]);
  /** The content of the disk after each write, by its sequence number. */
  const states = [describeDisk(reference)];
  const events: string[] = [];
  const expectStored = (sequence: number) =>
    assert.ok(states.indexOf(describeDisk(disk), sequence) >= 0, `write ${sequence} is missing`);
  const queue = new LogWriteQueue({
    log: disk.open().log,
    clock: new FakeClock(),
    release(_to, { term: sequence }) {
      expectStored(sequence);
      events.push("sent");
    },
    persisted: expectStored,
    finished: () => {},
    failed: () => events.push("failed"),
    onBug: (error) => events.push(String(error)),
  });
  return {
    queue,
    disk,
    reference,
    events,
    waiting,
    async persist(write: Partial<PersistEffect>, commitIndex = 0): Promise<void> {
      const blank = { hardState: undefined, truncateFrom: undefined, entries: [] };
      const effect = { kind: "persist", sequence: states.length, ...blank, ...write } as const;
      // The core shares the entries with its messages.
      Object.freeze(effect.entries);
      queue.persist(effect, commitIndex);
      await reference.open().log.write({ ...effect, commitIndex });
      states.push(describeDisk(reference));
    },
    /** Sends a message that promises all writes so far. */
    promise: () => queue.sendPersisted(asNodeId("b"), { term: states.length - 1 } as RaftMessage),
    async completeWrite(): Promise<void> {
      await setImmediate();
      waiting.shift()?.resolve();
      await setImmediate();
    },
  };
}

const TERM_ONLY = { hardState: { term: asTerm(2), votedFor: undefined } };

describe("the queue of log writes", () => {
  it("stores what single writes would, and sends each message once, after its write", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const random = new SimRandom(seed);
      const { reference, events, waiting, persist, promise, completeWrite } = createQueue();
      let promises = 0;
      for (let step = 1; step <= 30; step++) {
        const term = asTerm(step);
        const count = reference.entries.length;
        const kept = random.chance(0.4) ? Math.max(0, count - random.int(5)) : count;
        const entries = Array.from({ length: random.int(4) }, (_, at) => ({
          kind: "noop" as const,
          term,
          index: asLogIndex(kept + at + 1),
        }));
        const hardState = random.chance(0.3) ? { term, votedFor: undefined } : undefined;
        const truncateFrom = kept < count ? asLogIndex(kept + 1) : undefined;
        await persist({ hardState, truncateFrom, entries }, step);
        if (random.chance(0.5)) {
          promise();
          promises++;
        }
        if (random.chance(0.2)) await completeWrite();
      }
      do await completeWrite();
      while (waiting.length > 0);
      assert.deepEqual(events, Array(promises).fill("sent"), `seed ${seed}`);
    }
  });

  it("writes and sends nothing after a failed write", async () => {
    const { disk, events, waiting, persist, promise, completeWrite } = createQueue();
    await persist(TERM_ONLY);
    await setImmediate();
    await persist(TERM_ONLY);
    promise();
    waiting.shift()?.reject(new Error("EIO"));
    await completeWrite();
    await persist(TERM_ONLY);
    promise();
    await completeWrite();
    assert.deepEqual([events, disk.writes], [["failed"], []]);
  });

  it("closes only after its queued writes, and acknowledges none of them", async () => {
    const { queue, disk, events, persist, promise, completeWrite } = createQueue();
    await persist(TERM_ONLY);
    promise();
    const termAtClose = queue.close(0).then(() => disk.hardState.term);
    await completeWrite();
    assert.deepEqual([await termAtClose, events], [2, []]);
  });
});
