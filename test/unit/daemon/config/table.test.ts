import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ConfigReader } from "../../../../src/daemon/config/reader.ts";
import {
  durationSetting,
  intSetting,
  readSettings,
  stringSetting,
} from "../../../../src/daemon/config/table/entry.ts";
import { ALL_SETTINGS } from "../../../../src/daemon/config/table/index.ts";

const GROUP = {
  waitMs: durationSetting("a.wait", "", { default: "5s" }),
  entries: intSetting("entries", "", { zero: 10 }),
  policy: stringSetting("a.policy", "", { default: "allow", legacyKey: "a_policy" }),
};

describe("settings table", () => {
  it("has no duplicate keys or agent/self names", () => {
    for (const names of [
      ALL_SETTINGS.map(({ key }) => key),
      ALL_SETTINGS.flatMap(({ shown = [] }) => shown),
    ])
      assert.deepEqual(names.sort(), [...new Set(names)].sort());
  });

  it("returns configured values and falls back to defaults", () => {
    assert.deepEqual(readSettings(new ConfigReader({}), GROUP), {
      waitMs: 5_000,
      entries: 10,
      policy: "allow",
    });
    assert.deepEqual(
      readSettings(
        new ConfigReader({ a: { wait: "1m", policy: "deny" }, a_policy: "x", entries: 3 }),
        GROUP,
      ),
      {
        waitMs: 60_000,
        entries: 3,
        policy: "deny",
      },
    );
  });

  it("uses the legacy key when a setting is empty, and the default when a setting is 0", () => {
    const from = new ConfigReader({ a: { policy: "" }, a_policy: "deny", entries: 0 });
    assert.deepEqual(readSettings(from, GROUP), { waitMs: 5_000, entries: 10, policy: "deny" });
    assert.equal(GROUP.entries.show(from), 0);
  });

  it("reports an invalid duration only once across repeated reads", () => {
    const from = new ConfigReader({ a: { wait: "x" } });
    GROUP.waitMs.read(from);
    GROUP.waitMs.read(from);
    assert.deepEqual(from.errors, ['a.wait: invalid duration: "x": time: invalid duration "x"']);
  });
});
