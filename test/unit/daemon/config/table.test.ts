import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Reader } from "../../../../src/daemon/config/reader.ts";
import { duration, int, text, valuesOf } from "../../../../src/daemon/config/table/entry.ts";
import { SETTINGS } from "../../../../src/daemon/config/table/index.ts";

const GROUP = {
  waitMs: duration("a.wait", "", { default: "5s" }),
  entries: int("entries", "", { zero: 10 }),
  policy: text("a.policy", "", { default: "allow", formerly: "a_policy" }),
};

describe("the table of settings", () => {
  it("has each key and each name of agent/self once", () => {
    for (const names of [SETTINGS.map(({ key }) => key), SETTINGS.flatMap(({ shown = [] }) => shown)])
      assert.deepEqual(names.sort(), [...new Set(names)].sort());
  });

  it("gives values under the names of the entries: the written ones, else the defaults", () => {
    assert.deepEqual(valuesOf(new Reader({}), GROUP), { waitMs: 5_000, entries: 10, policy: "allow" });
    assert.deepEqual(valuesOf(new Reader({ a: { wait: "1m", policy: "deny" }, a_policy: "x", entries: 3 }), GROUP), {
      waitMs: 60_000,
      entries: 3,
      policy: "deny",
    });
  });

  it("takes an older name where the newer one is not given, and the default for 0 where 0 stands for it", () => {
    const from = new Reader({ a: { policy: "" }, a_policy: "deny", entries: 0 });
    assert.deepEqual(valuesOf(from, GROUP), { waitMs: 5_000, entries: 10, policy: "deny" });
    assert.equal(GROUP.entries.show(from), 0);
  });

  it("tells of a text that is no duration once, however often it is read", () => {
    const from = new Reader({ a: { wait: "x" } });
    GROUP.waitMs.read(from);
    GROUP.waitMs.read(from);
    assert.deepEqual(from.errors, ['a.wait: invalid duration: "x": time: invalid duration "x"']);
  });
});
