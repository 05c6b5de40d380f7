import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createStore } from "./backed-up-store.ts";

describe("a log file that the disk cannot read", () => {
  for (const position of [0, 1])
    it(`stops a restore only until the leader has bridged it, at position ${position}`, async (t) => {
      const store = await createStore(t);
      await store.serveTerm("a", "b");
      store.control.unreadablePath = store.list("log")[position] ?? assert.fail();
      await assert.rejects(store.build(), /EIO/);
      store.control.now += 1_000;
      store.control.term += 1;
      await store.check();
      assert.equal(await store.build(), "ab");
      await store.serveTerm("c");
      assert.equal(await store.build(), "abc");
    });
});
