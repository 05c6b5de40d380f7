import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { WatchSet } from "../../../../src/server/state/index.ts";
import { validateUuidFormat } from "../../../../src/server/state/tables/session-id.ts";
import {
  invalidateNodeSessions,
  listLocksLostInRestore,
} from "../../../../src/server/state/tables/sessions.ts";
import { WriteTx } from "../../../../src/server/state/tx.ts";
import { OTHER, SESSION, StoreHarness } from "./harness.ts";

function createLocked(keys: string, lockDelayNs = 90e9): StoreHarness {
  const bench = new StoreHarness();
  bench.node();
  bench.session({ lockDelayNs });
  for (const name of keys) bench.lock(name);
  return bench;
}

describe("a session's ID", () => {
  it("is rejected with Consul's reason unless it is a UUID", () => {
    for (const [from, to, reason] of [
      ["1", "", /36 characters/],
      ["1", "-", /got 5$/],
      ["-", "1", /even length/],
      ["1", "x", /U\+0078 'x'/],
    ] as const) {
      const id = SESSION.replace(from, to);
      assert.match(validateUuidFormat(id) ?? "", reason);
      const bench = createLocked("");
      assert.deepEqual(
        [bench.session({ id }).kind, bench.run("session.destroy", { id }).kind],
        ["refused", "refused"],
      );
    }
  });
});

describe("the end of a session", () => {
  it("wakes each kind of reader once", () => {
    for (const method of ["get", "node", "list"] as const) {
      const bench = createLocked("");
      const { sessions } = bench.store;
      const read = (watch?: WatchSet) =>
        method === "list"
          ? sessions.list(watch)
          : sessions[method](method === "get" ? SESSION : "n1", watch);
      const wakes = [SESSION, SESSION, OTHER].map((id) =>
        bench.wakes(read, () => bench.run("session.destroy", { id })),
      );
      assert.deepEqual([wakes, read().index], [[true, false, false], 3]);
    }
  });

  it("takes a step for the session and for each lock, and none for a node without sessions", () => {
    const countSteps = (node: string): number => {
      const tx = new WriteTx(createLocked("ab").store.tables, 99, 0);
      invalidateNodeSessions(tx, node);
      return [...tx.runDeferred()].length;
    };
    assert.deepEqual(["n1", "n2"].map(countSteps), [4, 0]);
  });

  it("by a restore delays the locks that it loses, for at most a minute", () => {
    for (const [lockDelayNs, delays] of [
      [90e9, [{ key: "b", delayNs: 60e9 }]],
      [0, []],
    ] as const) {
      const steps = listLocksLostInRestore(
        createLocked("ab", lockDelayNs).store.tables,
        createLocked("a").store.tables,
      );
      assert.deepEqual(
        Array.from({ length: 4 }, () => steps.next().value),
        [1, 1, 1, delays],
      );
    }
  });
});
