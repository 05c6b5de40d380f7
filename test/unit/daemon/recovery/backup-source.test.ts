import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createStore } from "../backup/backed-up-store.ts";

describe("a backup as the source of a recovery", () => {
  it("has each write at its index after a recovery has raised the indexes", async (t) => {
    const store = await createStore(t);
    store.state.beginEpoch("recovery", 1);
    await store.serveTerm("a", "b", "c");
    const last = store.state.lastIndex;
    assert.ok(last > 1_000_000);
    const built = [await store.build(), await store.build({ index: last - 1 })];
    assert.deepEqual(built, ["abc", "ab"]);
    await assert.rejects(store.build({ index: last + 1 }), /are missing or damaged/);
  });
});
