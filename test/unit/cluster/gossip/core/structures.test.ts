import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LocalHealthAwareness } from "../../../../../src/cluster/gossip/core/awareness.ts";
import { BroadcastQueue } from "../../../../../src/cluster/gossip/core/broadcasts.ts";
import { DeduplicationBuffer } from "../../../../../src/cluster/gossip/core/event-buffer.ts";
import {
  CoordinateClient,
  computeDefaultQueryTimeoutMs,
  computeSuspicionTimeoutMs,
  estimateConvergenceMs,
  LAN_TIMING,
  ORIGIN_COORDINATE,
} from "../../../../../src/cluster/gossip/core/index.ts";
import { LamportClock } from "../../../../../src/cluster/gossip/core/lamport.ts";
import {
  MAX_EVENTS_PER_LAMPORT_TIME,
  MAX_LAMPORT_TIME,
} from "../../../../../src/cluster/gossip/core/limits.ts";
import {
  areBytesEqual,
  type MemberRow,
  MemberTable,
} from "../../../../../src/cluster/gossip/core/members.ts";
import { addressOf, entry } from "./node.ts";

describe("BroadcastQueue", () => {
  /** Returns a queue that sends each message twice. */
  function createQueue(...texts: string[]): BroadcastQueue {
    const queue = new BroadcastQueue(2, () => 1);
    for (const text of texts) queue.add({ bytes: Buffer.from(text) });
    return queue;
  }

  it("prefers fewer transmissions, then longer messages, then newer ones", () => {
    const queue = createQueue("a", "bbb", "c", "dd");
    assert.equal(queue.take(99).join(), "bbb,dd,c,a");
    queue.add({ bytes: Buffer.from("e") });
    assert.equal(queue.take(99).join(), "e,bbb,dd,c,a");
    assert.deepEqual([queue.take(99).join(), queue.size], ["e", 0]);
  });

  it("keeps that order among messages that were first sent separately", () => {
    const queue = createQueue("a", "b");
    assert.deepEqual(
      [3, 3, 6].map((limit) => queue.take(limit).join()),
      ["b", "a", "b,a"],
    );
  });

  it("fills the space exactly, counting two bytes per message", () => {
    const taken = [2, 3, 5, 7, 8].map((limit) => createQueue("aaa", "bb", "c").take(limit).join());
    assert.deepEqual(taken, ["", "c", "aaa", "aaa", "aaa,c"]);
  });

  it("finishes a message once, when it is replaced or has been sent enough", () => {
    const queue = createQueue("x");
    const finished: string[] = [];
    const add = (text: string): void =>
      queue.add({ key: "k", bytes: Buffer.from(text), done: () => finished.push(text) });
    queue.take(99);
    add("a");
    add("b");
    assert.deepEqual([queue.take(99).join(), finished], ["b,x", ["a"]]);
    queue.take(99);
    add("c");
    assert.deepEqual([finished, queue.size], [["a", "b"], 1]);
  });

  it("prunes the most transmitted messages first", () => {
    const queue = createQueue("a", "b", "c", "d");
    queue.take(3);
    queue.prune(2);
    assert.equal(queue.take(99).join(), "c,b");
  });
});

describe("MemberTable", () => {
  function createTable(random: (below: number) => number): MemberTable {
    const table = new MemberTable(random);
    for (const name of "abc")
      table.add({
        ...entry(name),
        ...addressOf(name),
        sinceMs: 0,
        suspicion: undefined,
        claim: undefined,
      });
    return table;
  }
  const join = (rows: readonly (MemberRow | undefined)[]): string =>
    rows.map((row) => row?.name).join("");
  const probe = (table: MemberTable, length: number): string =>
    join(
      Array.from({ length }, () =>
        table.nextToProbe(
          () => true,
          () => {},
        ),
      ),
    );

  it("inserts at random positions, and shuffles after each round (SWIM §4.3)", () => {
    assert.equal(
      probe(
        createTable((below) => below - 1),
        6,
      ),
      "abcabc",
    );
    assert.equal(
      probe(
        createTable(() => 0),
        9,
      ),
      "cababcbca",
    );
  });

  it("continues the round after a removal", () => {
    const table = createTable((below) => below - 1);
    probe(table, 1);
    table.remove(new Set("c"));
    assert.deepEqual([probe(table, 3), table.aliveCount], ["bab", 2]);
  });

  it("gives up sampling after three draws per member", () => {
    let draws = 0;
    assert.deepEqual(
      createTable(() => 0).sample(1, () => ++draws < 0),
      [],
    );
    assert.equal(draws, 9);
  });

  it("treats missing bytes as empty, and a prefix as different", () => {
    const [empty, one, two] = [new Uint8Array(0), new Uint8Array(1), new Uint8Array(2)];
    assert.ok(areBytesEqual(undefined, empty) && areBytesEqual(empty, undefined));
    assert.ok(!areBytesEqual(one, undefined) && !areBytesEqual(one, two));
  });
});

describe("DeduplicationBuffer", () => {
  const create = (): DeduplicationBuffer<number> => new DeduplicationBuffer((a, b) => a === b);

  it("accepts the last 512 Lamport times", () => {
    const buffer = create();
    assert.deepEqual(
      [487n, 488n, 1000n, 1001n].map((ltime) => buffer.add(ltime, 1, 1000n)),
      [false, true, true, false],
    );
  });

  it("accepts a bounded number of distinct items per time", () => {
    const buffer = create();
    assert.deepEqual(
      [0, 1, 0, 1].map((item) => buffer.add(1n, item, 2n)),
      [true, true, false, false],
    );
    for (let item = 2; item <= MAX_EVENTS_PER_LAMPORT_TIME; item++)
      assert.equal(buffer.add(1n, item, 2n), item < MAX_EVENTS_PER_LAMPORT_TIME);
  });
});

describe("gossip counters and estimates", () => {
  it("advances a Lamport clock past every plausible time", () => {
    const clock = new LamportClock(5n);
    for (const time of [5n, 2n, MAX_LAMPORT_TIME]) clock.witness(time);
    assert.equal(clock.now, 6n);
  });

  it("keeps the health score below its bound", () => {
    const awareness = new LocalHealthAwareness(8);
    awareness.change(99);
    assert.equal(awareness.scaled(1000), 8000);
  });

  it("scales the query timeout and the convergence time with the pool", () => {
    assert.deepEqual(
      [9, 10].map((size) => computeDefaultQueryTimeoutMs(200, size)),
      [3200, 6400],
    );
    assert.deepEqual(
      [1, 15, 16].map((size) => estimateConvergenceMs(LAN_TIMING, size)),
      [1000, 1000, 1200],
    );
  });

  it("starts a suspicion at its maximum only if a confirmation is expected", () => {
    const timeouts = [0, 1].map((k) =>
      computeSuspicionTimeoutMs({ confirmations: 0, k, minMs: 1, maxMs: 6 }),
    );
    assert.deepEqual(timeouts, [1, 6]);
  });
});

describe("CoordinateClient", () => {
  it("accepts round trips from 0 to 10 s", () => {
    for (const rtt of [0, 10])
      assert.ok(new CoordinateClient(() => 0).update("a", ORIGIN_COORDINATE, rtt));
  });

  it("leaves a peer at the same point in a random direction, or else along the first axis", () => {
    const move = (random: number): number[] => {
      const client = new CoordinateClient(() => random);
      client.update("a", ORIGIN_COORDINATE, 0.8);
      assert.equal(client.coordinate.height, ORIGIN_COORDINATE.height);
      return client.coordinate.vec.map((seconds) => Math.round(seconds * 1000));
    };
    assert.deepEqual(move(0.25), Array(8).fill(-35));
    assert.deepEqual(move(0.5), [100, 0, 0, 0, 0, 0, 0, 0]);
  });

  it("starts afresh after an overflow, and without the samples of a forgotten member", () => {
    const [client, fresh] = [new CoordinateClient(() => 0), new CoordinateClient(() => 0)];
    client.update("a", { ...ORIGIN_COORDINATE, vec: Array(8).fill(1e308) }, 5);
    client.update("a", { ...ORIGIN_COORDINATE, vec: Array(8).fill(1e308) }, 5);
    assert.deepEqual([client.coordinate, client.resets], [ORIGIN_COORDINATE, 2]);
    client.forget("a");
    for (const each of [client, fresh]) each.update("a", ORIGIN_COORDINATE, 0.1);
    assert.deepEqual(client.coordinate, fresh.coordinate);
  });
});
