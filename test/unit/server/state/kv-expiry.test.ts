import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { assertDone, bytes, key, StoreHarness } from "./harness.ts";

const expiring = (name: string) =>
  ({ verb: "set", key: key(name), value: bytes(""), flags: 0n, expiresAfterMs: 100 }) as const;

/** Advances the expiry clock, and returns the remaining keys. */
function advance(harness: StoreHarness, clockMs: number, appliedIndex = harness.index): string {
  harness.run("kv.expire", { clockMs, appliedIndex, limit: 1_000 });
  return harness.store.kv.keys(key(""), key("")).value.join();
}

/** Returns a store whose keys have the deadline 100. */
function createStore(...names: readonly string[]): StoreHarness {
  const harness = new StoreHarness();
  for (const name of names) harness.write(expiring(name));
  advance(harness, 0);
  return harness;
}

describe("keys with a lifetime", () => {
  it("starts a timer only with a reading that was taken after the write", () => {
    const harness = createStore();
    harness.write(expiring("a"));
    advance(harness, 10, harness.index - 1);
    assert.deepEqual(
      [500, 600, 601].map((ms) => advance(harness, ms)),
      ["a", "a", ""],
    );
  });

  it("ignores a reading that another reading or a restore has overtaken", () => {
    const harness = createStore("a");
    assert.equal(advance(harness, 500, harness.index - 1), "a");
    const snapshot = Buffer.concat([...harness.store.snapshot().chunks()]);
    harness.run("restore", { step: "begin", id: "r" });
    harness.run("restore", { step: "chunk", id: "r", number: 0, bytes: snapshot });
    assertDone(harness.run("restore", { step: "commit", id: "r", chunks: 1 }));
    assert.equal(harness.store.kv.get(key("a")).value?.expiresAfterMs, 100);
    assert.equal(advance(harness, 500, harness.index - 1), "a");
    assert.equal(advance(harness, 101), "");
  });

  it("renews on an identical write, but not on a failed check-and-set", () => {
    const harness = createStore("a", "b");
    assert.equal(harness.run("kv.write", expiring("a")).index, 1);
    assert.equal(harness.write({ ...expiring("b"), verb: "cas", index: 99 }), false);
    assert.deepEqual(
      [101, 202].map((ms) => advance(harness, ms)),
      ["a", ""],
    );
  });

  it("ends the lifetime with a plain write, a lock or a deletion", () => {
    const harness = createStore("a", "b", "c", "d/1", "d/2");
    harness.node();
    harness.session();
    harness.lock("b");
    assert.equal(harness.run("kv.write", expiring("b")).kind, "refused");
    harness.remove("c");
    const ops = [{ verb: "delete-tree", prefix: key("d/") } as const, expiring("d/2")];
    harness.run("txn", { ops: ops.map((op) => ({ kind: "kv", op })) });
    for (const name of ["a", "c", "d/1"]) harness.set(name);
    assert.equal(advance(harness, 500), "a,b,c,d/1,d/2");
    assert.equal(advance(harness, 601), "a,b,c,d/1");
    assert.deepEqual(
      harness.store.tables.keyTimers.trees.map(({ size }) => size),
      [0, 0, 0],
    );
  });
});
