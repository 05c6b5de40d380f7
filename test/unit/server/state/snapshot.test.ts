import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { KvWriteOp, TxnOp } from "../../../../src/model/index.ts";
import { inspectSnapshot, StateStore, WatchSet } from "../../../../src/server/state/index.ts";
import {
  END_RECORD_TYPE,
  HEADER_RECORD_TYPE,
  STAGED_RESTORE_RECORD_TYPE,
} from "../../../../src/server/state/snapshot-format.ts";
import { SnapshotChunkWriter } from "../../../../src/server/state/snapshot-writer.ts";
import { StateTables } from "../../../../src/server/state/tables/tables.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { SAMPLE_AUTOPILOT } from "../../../support/samples.ts";
import { markSlowAfter } from "../../../support/slow.ts";
import { hashState } from "../../../support/state-hash.ts";
import { assertDone, bytes, check, key, node, StoreHarness, service, session } from "./harness.ts";

/** Applies random writes and deletions to the tables. */
function scramble(bench: StoreHarness, randomInt: (below: number) => number, steps: number): void {
  const name = (kind: string): string => `${kind}${randomInt(8)}`;
  const id = (): string => `00000000-0000-0000-0000-0000000000${10 + randomInt(10)}`;
  const text = (): string =>
    Array.from({ length: randomInt(40) }, () => String.fromCharCode(randomInt(256))).join("");
  const kv = (): KvWriteOp => {
    const at = {
      key: key(`${randomInt(4)}/${randomInt(60)}`),
      value: Buffer.from(text(), "latin1"),
      flags: randomInt(3) === 0 ? 18446744073709551615n : BigInt(randomInt(9)),
    };
    const writes: readonly KvWriteOp[] = [
      { verb: "set", ...at },
      { verb: "set", ...at },
      { verb: "cas", ...at, index: randomInt(3) },
      { verb: "lock", ...at, session: id() },
      { verb: "unlock", ...at, session: id() },
      { verb: "delete", key: at.key },
      { verb: "delete-tree", prefix: key(`${randomInt(4)}/${randomInt(60)}`) },
    ];
    return writes[randomInt(writes.length)] ?? { verb: "set", ...at };
  };
  for (let step = 0; step < steps; step++) {
    switch (randomInt(12)) {
      case 0:
        bench.run("catalog.register", {
          node: node(name("n"), { meta: { a: text() }, id: randomInt(2) === 0 ? id() : "" }),
          skipNodeUpdate: false,
          service: undefined,
          checks: [],
        });
        break;
      case 1:
        bench.run("catalog.register", {
          node: node(name("n")),
          skipNodeUpdate: true,
          service: service(name("s"), {
            tags: ["x"],
            proxy: { Deep: [1, { ok: true }] },
            connect: { Native: true },
            socketPath: "/run/s",
          }),
          checks: [],
        });
        break;
      case 2: {
        const on = name("n");
        bench.run("catalog.register", {
          node: node(on),
          skipNodeUpdate: true,
          service: undefined,
          checks: [
            check(name("c"), { node: on, status: randomInt(3) === 0 ? "critical" : "passing" }),
          ],
        });
        break;
      }
      case 3:
        bench.run("session.create", {
          session: session({
            id: id(),
            node: name("n"),
            behavior: randomInt(2) === 0 ? "delete" : "release",
            checks: [],
          }),
        });
        break;
      case 4:
        bench.run("catalog.deregister", {
          node: name("n"),
          serviceId: randomInt(2) === 0 ? name("s") : "",
          checkId: randomInt(2) === 0 ? name("c") : "",
        });
        bench.run("catalog.remove", {
          node: name("n"),
          serviceId: randomInt(2) === 0 ? name("s") : "",
          checkId: name("c"),
          at: step,
        });
        break;
      case 5: {
        const ops: TxnOp[] = Array.from({ length: 3 }, () => ({ kind: "kv", op: kv() }));
        bench.run("txn", { ops });
        break;
      }
      case 6:
        bench.run("coordinates.update", {
          updates: [
            {
              node: name("n"),
              segment: "",
              coord: { vec: [randomInt(9) / 7, 0.1], error: 1.5, adjustment: 0, height: 1e-5 },
            },
          ],
        });
        break;
      default:
        bench.run("kv.write", kv());
    }
  }
  bench.run("autopilot.set", { config: SAMPLE_AUTOPILOT, cas: undefined });
}

/** Returns a reader that yields randomly sized chunks, followed by an empty one. */
function reader(
  chunks: readonly Uint8Array[],
  randomInt: (below: number) => number,
): () => Promise<Uint8Array> {
  const all = Buffer.concat(chunks);
  let at = 0;
  return () => {
    const size = 1 + randomInt(5_000);
    const chunk = all.subarray(at, at + size);
    at += chunk.length;
    return Promise.resolve(chunk);
  };
}

describe("state snapshots", () => {
  for (let seed = 1; seed <= 15; seed++) {
    it(`restore the state as of the snapshot despite concurrent writes, seed=${seed}${markSlowAfter(3, seed)} [slow]`, async () => {
      const randomInt = createSeededRandom(seed);
      const bench = new StoreHarness();
      scramble(bench, randomInt, 400);
      const hash = hashState(bench.store);
      const index = bench.index;
      const snapshot = bench.store.snapshot();

      const chunks: Uint8Array[] = [];
      for (const chunk of snapshot.chunks()) {
        chunks.push(chunk);
        scramble(bench, randomInt, 40);
      }
      snapshot.release();
      const copy = new StoreHarness();
      await copy.store.restore(reader(chunks, randomInt), { index });

      assert.equal(hashState(copy.store), hash);
      assert.equal(copy.store.lastIndex, index);
      const twin = new StoreHarness();
      await twin.store.restore(reader(chunks, randomInt), { index });
      copy.index = index;
      twin.index = index;
      scramble(copy, createSeededRandom(seed + 100), 300);
      scramble(twin, createSeededRandom(seed + 100), 300);
      assert.equal(
        hashState(copy.store),
        hashState(twin.store),
        "both restored stores stay identical after further writes",
      );
    });
  }

  it("rebuild the same indexes as a replica that never restored [slow]", async () => {
    const original = new StoreHarness();
    scramble(original, createSeededRandom(7), 500);
    const restored = new StoreHarness();
    await restored.store.restore(
      reader([...original.store.snapshot().chunks()], createSeededRandom(1)),
      { index: original.index },
    );
    restored.index = original.index;
    for (const bench of [original, restored]) scramble(bench, createSeededRandom(8), 500);
    assert.equal(hashState(restored.store), hashState(original.store));
  });

  it("are produced in 64 KiB chunks and stop when released", () => {
    const bench = new StoreHarness();
    for (let i = 0; i < 2_000; i++)
      bench.apply("kv.write", {
        verb: "set",
        key: key(`k${i}`),
        value: Buffer.alloc(200, i),
        flags: 0n,
      });
    const sizes = [...bench.store.snapshot().chunks()].map(({ length }) => length);
    assert.ok(sizes.length > 5 && sizes.every((size) => size < 66_000), sizes.join(" "));

    const snapshot = bench.store.snapshot();
    let chunkCount = 0;
    for (const _ of snapshot.chunks()) {
      chunkCount += 1;
      snapshot.release();
    }
    assert.equal(chunkCount, 1);
  });

  it("wake all watchers on restore and expose the new state", async () => {
    const old = new StoreHarness();
    old.set("a", "old");
    const other = new StoreHarness();
    other.set("a", "new");
    let woken = 0;
    for (const name of ["a", "missing"]) {
      const watch = new WatchSet();
      old.store.kv.get(key(name), watch);
      watch.wait(() => {
        woken += 1;
      });
    }
    await old.store.restore(reader([...other.store.snapshot().chunks()], createSeededRandom(1)), {
      index: 9,
    });
    assert.equal(woken, 2);
    assert.equal(old.store.kv.get(key("a")).value?.value, "new");
    assert.equal(old.store.lastIndex, 9);
  });

  it("keep record type numbers stable", () => {
    const tables = new StateTables().stored.map(([name, { record }]) => `${record} ${name}`);
    const inOrder =
      "2 indexes,3 nodes,4 services,5 checks,6 sessions,7 queries,8 coordinates,9 autopilot,10 tombstones,15 prefixIndexes,17 keyTimers,13 removals,30 lostServices,31 maintenance,14 objects,20 retention,21 history,23 writerNames,22 receipts,11 kv";
    assert.deepEqual(
      [tables.join(), HEADER_RECORD_TYPE, STAGED_RESTORE_RECORD_TYPE, END_RECORD_TYPE],
      [inOrder, 1, 12, 255],
    );
  });

  it("are rejected when corrupt or truncated, leaving the old state intact", async () => {
    const bench = new StoreHarness();
    scramble(bench, createSeededRandom(3), 200);
    const whole = Buffer.concat([...bench.store.snapshot().chunks()]);
    const hash = hashState(bench.store);
    const newer = encodeRecord(HEADER_RECORD_TYPE, { format: 99, index: 1 });
    const corruptions: readonly (readonly [string, Buffer, RegExp])[] = [
      ["truncated inside a record", whole.subarray(0, whole.length - 3), /cut short/],
      [
        "missing the end record",
        whole.subarray(0, whole.length - encodeRecord(END_RECORD_TYPE, { records: 999 }).length),
        /cut short/,
      ],
      ["empty", Buffer.alloc(0), /cut short/],
      ["with trailing data", Buffer.concat([whole, whole]), /after the end record/],
      ["without a header", encodeRecord(END_RECORD_TYPE, { records: 0 }), /header/],
      ["with a newer format", newer, /format 99 is newer than/],
      ["with an unknown record type", Buffer.from([77, 0, 0, 0, 1, 0xc0]), /unknown record 77/],
      [
        "with an invalid row",
        Buffer.concat([
          encodeRecord(HEADER_RECORD_TYPE, { format: 1, index: 1, ahead: 0 }),
          encodeRecord(3, { id: 5 }),
        ]),
        /nodes\.id is not text/,
      ],
      [
        "with an absurd length",
        Buffer.from([11, 255, 255, 255, 255]),
        /record of 4294967295 bytes/,
      ],
    ];
    for (const [title, garbled, message] of corruptions) {
      await assert.rejects(
        bench.store.restore(reader([garbled], createSeededRandom(2)), { index: 1_000_000 }),
        { code: "corrupt", message },
        title,
      );
      assert.equal(hashState(bench.store), hash, title);
    }
  });

  it("yield to the event loop during a restore", async () => {
    const bench = new StoreHarness();
    for (let i = 0; i < 3_000; i++)
      bench.apply("kv.write", { verb: "set", key: key(`k${i}`), value: bytes("v"), flags: 0n });
    let pauses = 0;
    const copy = new StateStore({
      pause: async () => {
        pauses += 1;
      },
    });
    await copy.restore(reader([...bench.store.snapshot().chunks()], createSeededRandom(1)), {
      index: 3_000,
    });
    assert.equal(pauses, 6);
  });

  it("can be summarized by record type without restoring", async () => {
    const bench = new StoreHarness();
    bench.node();
    bench.service("web");
    bench.session();
    for (const name of ["a", "b", "c"]) bench.set(name);
    bench.remove("c");
    assertDone(bench.run("query.delete", { id: "none" }));
    const chunks = [...bench.store.snapshot().chunks()];
    const summary = await inspectSnapshot(chunks);
    assert.deepEqual(
      [summary.index, summary.format, summary.sizeBytes],
      [bench.index, 1, Buffer.concat(chunks).length],
    );
    assert.deepEqual(
      summary.kinds.map(({ kind, count }) => `${kind} ${count}`),
      [
        "header 1",
        "indexes 10",
        "nodes 1",
        "services 1",
        "sessions 1",
        "tombstones 1",
        "kv 2",
        "end 1",
      ],
    );
  });
});

function encodeRecord(record: number, value: unknown): Buffer {
  const writer = new SnapshotChunkWriter();
  writer.add(record, value);
  return writer.take();
}
