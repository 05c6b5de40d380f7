import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { listBackups } from "../../../../src/daemon/backup/index.ts";
import { examineBackups } from "../../../../src/daemon/recovery/sources/backup.ts";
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

  for (const damaged of ["older", "newest"])
    it(`reports the ${damaged} of two epochs as unseen if it cannot be read`, async (t) => {
      const store = await createStore(t);
      await store.serveTerm("a");
      const [older] = store.list("snap");
      store.state.beginEpoch("recovery", 1);
      await store.serveTerm("b");
      const newest = store.list("snap").find((path) => path !== older);
      writeFileSync((damaged === "older" ? older : newest) ?? "", "damaged");
      const objects = await listBackups(store.destination);
      const { sources, unseen } = await examineBackups(objects, [store.control.master]);
      assert.equal(sources.length, 1);
      // Only the newest epoch can have writes that the recovery would lose.
      assert.deepEqual(
        unseen.map(({ isWithinReach }) => isWithinReach),
        [damaged === "newest"],
      );
    });
});
