import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { describe, it, type TestContext } from "node:test";
import {
  LOG_OBJECT_TARGET_BYTES,
  MERGED_LOG_GRACE_MS,
} from "../../../../src/daemon/backup/limits.ts";
import { flipBit } from "../../cluster/storage/file-damage.ts";
import { createStore } from "./backed-up-store.ts";

/** Creates four log objects, and merges the first three. */
async function createMergedLogs(t: TestContext) {
  const store = await createStore(t);
  await using _term = await store.lead();
  for (const name of "abcd") {
    store.write(name, "x".repeat(LOG_OBJECT_TARGET_BYTES / 3));
    await store.untilSaved();
  }
  await store.check();
  const passGracePeriod = async () => {
    store.control.now += MERGED_LOG_GRACE_MS;
    await store.check();
  };
  return { ...store, passGracePeriod };
}

describe("the compaction of log objects [slow]", () => {
  it("deletes the originals after the grace period, and keeps every index restorable", async (t) => {
    const store = await createMergedLogs(t);
    await store.check();
    assert.equal(store.list("log").length, 5);
    await store.passGracePeriod();
    assert.equal(store.list("log").length, 2);
    assert.deepEqual([await store.build(), await store.build({ index: 3 })], ["abcd", "ab"]);
    assert.equal(store.list("snap").length, 1);
  });

  it("keeps the originals if the merged object is damaged", async (t) => {
    const store = await createMergedLogs(t);
    flipBit(store.list("log").find((path) => statSync(path).size > LOG_OBJECT_TARGET_BYTES) ?? "");
    for (let round = 0; round < 2; round++) await store.passGracePeriod();
    assert.equal(store.list("log").length, 5);
    assert.equal(await store.build({ index: 3 }), "ab");
  });
});
