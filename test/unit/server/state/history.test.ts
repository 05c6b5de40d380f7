import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { KvWriteOp, MethodRequest } from "../../../../src/model/index.ts";
import { LOG_VERSION } from "../../../../src/model/index.ts";
import { readChanges } from "../../../../src/server/endpoints/changes.ts";
import { shareRoom } from "../../../../src/server/history/budget.ts";
import { type AbsolutePoint, PastKeys } from "../../../../src/server/history/endpoints.ts";
import { encodeCommand, getEntryLogVersion } from "../../../../src/server/state/index.ts";
import { NO_STAMP, readStamp } from "../../../../src/server/state/write-stamp.ts";
import { hashState } from "../../../support/state-hash.ts";
import { assertDone, bytes, key, SESSION, StoreHarness } from "./harness.ts";

const limits = { maxAgeMs: 1, maxBytes: 1 };
const set = (name: string, value: string): KvWriteOp => ({
  verb: "set",
  key: key(name),
  value: bytes(value),
  flags: 2n ** 63n,
});

function finish<T>(steps: Generator<void, T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

function open({ store }: StoreHarness, prefix: string, showsRecentValues = true): PastKeys {
  return new PastKeys(store, {
    key: key(prefix),
    recurse: true,
    isVisible: () => true,
    showsRecentValues,
  });
}

const listAt = (harness: StoreHarness, prefix: string, point: AbsolutePoint) =>
  finish(open(harness, prefix).listEntries(point));
const listVersions = (harness: StoreHarness, prefix: string) =>
  finish(open(harness, prefix).listVersions(Infinity));

function createDurable(prefix = "a/"): StoreHarness {
  const harness = new StoreHarness();
  assertDone(harness.run("history.retain", { prefix: key(prefix), limits }));
  return harness;
}

/** Returns a store that has started from a snapshot, and so has no recent history. */
async function reload({ store, index }: StoreHarness): Promise<StoreHarness> {
  const chunks = [...store.snapshot().chunks()];
  const copy = Object.assign(new StoreHarness(), { index });
  await copy.store.restore(async () => chunks.shift() ?? new Uint8Array(0), { index });
  assert.equal(hashState(copy.store), hashState(store));
  return copy;
}

describe("the history of keys", () => {
  it("stamps log entries with their time and writer", () => {
    const command = { type: "kv.write", body: set("a", "1") } as const;
    for (const writer of ["", "ab", "a", SESSION]) {
      const stamp = { timeMs: 1_800_000_000_123, writer };
      assert.deepEqual(readStamp(encodeCommand(command, 7, stamp)), stamp);
      assert.equal(getEntryLogVersion(encodeCommand(command, 7, stamp)), 7);
      assert.equal(readStamp(encodeCommand(command)), NO_STAMP);
    }
  });

  it("omits the deleted keys that the token may not read", () => {
    const harness = createDurable();
    for (const name of ["a/open", "a/secret"]) harness.set(name);
    const { index, store } = harness;
    harness.write({ verb: "delete-tree", prefix: key("a/") });
    const isVisible = (name: string) => name === "a/open";
    const past = new PastKeys(store, {
      key: key("a/"),
      recurse: true,
      isVisible,
      showsRecentValues: true,
    });
    assert.deepEqual(
      finish(past.listEntries({ index })).map((entry) => entry.key),
      ["a/open"],
    );
  });

  it("reproduces every earlier list, from the change log and from durable history", async () => {
    const harness = createDurable();
    const names = ["a/", "a/1", "a/1/x", "a/\0é", "a", "b"];
    let seed = 1;
    const pick = (count: number): number => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % count;
    };
    const createOp = (): KvWriteOp => {
      const name = names[pick(names.length)] ?? "";
      if (pick(4) > 0) return set(name, `é${pick(3)}`);
      return pick(2)
        ? { verb: "delete", key: key(name) }
        : { verb: "delete-tree", prefix: key(name) };
    };
    const states = Array.from({ length: 60 }, () => {
      const ops = [createOp(), createOp(), createOp()].map((op) => ({ kind: "kv", op }) as const);
      if (pick(2)) harness.write(createOp());
      else harness.run("txn", { ops });
      return { index: harness.index, entries: harness.store.kv.list(key("a/")).value };
    });
    const reloaded = await reload(harness);
    for (const { index, entries } of states)
      for (const each of [harness, reloaded])
        assert.deepEqual(listAt(each, "a/", { index }), entries);
    assert.throws(() => listAt(reloaded, "a", { index: 30 }), /reaches back only to index 61/);
  });

  it("selects a version by time, and refuses to pass a write that has none", () => {
    const harness = new StoreHarness();
    harness.set("a", "unstamped");
    for (const timeMs of [100, 200]) {
      const command = { type: "kv.write", body: set("a", `${timeMs}`) } as const;
      harness.store.apply(++harness.index, encodeCommand(command, 7, { timeMs, writer: "" }));
    }
    const values = [100, 199, 200].map((timeMs) => listAt(harness, "a", { timeMs })[0]?.value);
    assert.deepEqual(values, ["100", "100", "200"]);
    assert.throws(() => listAt(harness, "a", { timeMs: 99 }), /up to index 1 have no time/);
  });

  it("fails a read if the change log drops its changes while it runs", () => {
    const harness = new StoreHarness();
    for (const value of ["1", "2", "3"]) harness.set("a", value);
    const reading = open(harness, "a").listEntries({ index: 1 });
    reading.next();
    harness.store.changes.restartAt(4);
    assert.throws(() => finish(reading), /reaches back only to index 4/);
  });

  for (const [behavior, action] of [
    ["delete", "session-delete"],
    ["release", "session-unlock"],
  ] as const)
    it(`shows the end of a session as ${action}`, async () => {
      const harness = createDurable();
      harness.node();
      harness.session({ behavior });
      harness.lock("a/lock");
      harness.run("session.destroy", { id: SESSION });
      for (const each of [harness, await reload(harness)])
        assert.deepEqual(
          listVersions(each, "a/").map((version) => version.action),
          [action, "lock", "start"],
        );
    });

  it("purges one key from a large deletion in parts, and keeps its siblings [slow]", () => {
    const harness = createDurable();
    harness.set("a/secret", "hunter2");
    for (let at = 0; at < 3_000; at++) harness.set(`a/b/${at}`);
    const { index } = harness;
    harness.write({ verb: "delete-tree", prefix: key("") });
    const body = { key: key("a/secret"), recurse: false };
    const purge = encodeCommand({ type: "history.purge", body });
    harness.store.applyPart(++harness.index, purge);
    assert.ok(harness.store.isApplying);
    harness.store.apply(harness.index, purge);
    assert.ok(!Buffer.concat([...harness.store.snapshot().chunks()]).includes("hunter2"));
    assert.equal(listAt(harness, "a/", { index }).length, 3_000);
    assert.equal(listVersions(harness, "a/b/")[0]?.count, 3_000);
  });

  it("reports a key that is purged while a read runs", () => {
    const harness = new StoreHarness();
    for (const value of ["1", "2", "3"]) harness.set("a", value);
    const past = open(harness, "");
    const purged = { key: key("a"), recurse: false };
    harness.run("history.purge", purged);
    assert.deepEqual(finish(past.listEntries({ index: 1 })), []);
    assert.deepEqual(past.purged, [purged]);
  });

  for (const modes of [[false], [true], [true, false], [false, true]])
    it(`purges only the selected keys, with recurse ${modes.join(" and then ")}`, async () => {
      const harness = createDurable();
      for (const name of ["a/1", "a/x2"]) harness.set(name, "kept");
      harness.set("a/x", "hunter2");
      const { index } = harness;
      harness.write({ verb: "delete-tree", prefix: key("a/x") });
      for (const recurse of modes) harness.run("history.purge", { key: key("a/x"), recurse });
      const reloaded = await reload(harness);
      for (const each of [harness, reloaded]) {
        const past = open(each, "a/");
        const keys = finish(past.listEntries({ index })).map((entry) => entry.key);
        assert.deepEqual(keys, modes.includes(true) ? ["a/1"] : ["a/1", "a/x2"]);
        assert.equal(past.purged.at(-1)?.recurse, modes.includes(true));
      }
      const [recent, durable] = [harness, reloaded].map((each) =>
        listVersions(each, "a/").slice(0, -1),
      );
      assert.deepEqual(recent, durable);
      assert.ok(!Buffer.concat([...harness.store.snapshot().chunks()]).includes("hunter2"));
    });

  it("resets only the streams that would replay a purged change", () => {
    const harness = createDurable();
    for (const name of ["a/secret", "a/other"]) harness.set(name, "1");
    harness.run("history.purge", { key: key("a/secret"), recurse: false });
    const resume = (prefix: string, after: number): string | number => {
      const request = {
        subject: { kind: "kv", prefix },
        after,
        options: {},
      } as MethodRequest<"Changes.Read">;
      const { value } = readChanges(harness.store, request, undefined, undefined);
      return value.reset ?? value.events.length;
    };
    assert.deepEqual([resume("a/", 1), resume("a/", 2), resume("a/o", 1)], ["too-old", 1, 1]);
  });

  it("starts after the last trimmed change, and does not count toward the quota", async () => {
    const harness = createDurable();
    harness.set("a/1", "1");
    const { sizeBytes } = harness.store;
    for (const value of ["2", "3"]) harness.set("a/1", value);
    assert.equal(harness.store.sizeBytes, sizeBytes);
    harness.run("history.trim", { prefix: key("a/"), upTo: 3 });
    const reloaded = await reload(harness);
    assert.equal(listAt(reloaded, "a/", { index: 3 })[0]?.value, "2");
    assert.throws(() => listAt(reloaded, "a/", { index: 2 }), /only to index 3/);
  });

  it("records why history was dropped only from log version 9", async () => {
    for (const version of [8, 9]) {
      const harness = createDurable();
      harness.run("version.raise", { version });
      harness.set("a/1", "1");
      harness.run("history.trim", { prefix: key("a/"), upTo: harness.index, shortenedBy: "size" });
      const rule = (await reload(harness)).store.tables.retention.rows.get("a/");
      assert.equal(rule?.shortenedBy, version === 9 ? "size" : undefined);
    }
  });

  it("gives room to a large latest change before another prefix's older changes", () => {
    const demands = [
      { essentialBytes: 80, wantedBytes: 80, latest: { index: 1, bytes: 80 } },
      { essentialBytes: 1, wantedBytes: 500, latest: { index: 2, bytes: 1 } },
    ];
    assert.deepEqual(
      shareRoom(demands, 100, 0).map(({ keptBytes }) => keptBytes),
      [80, 20],
    );
  });

  it("does not let one prefix's latest change displace the earlier one of another", () => {
    const demands = [80, 50].map((bytes, index) => ({
      essentialBytes: bytes,
      wantedBytes: bytes,
      latest: { index, bytes },
    }));
    const kept = shareRoom(demands, 70, 20).filter(({ keptBytes }) => keptBytes > 0);
    assert.deepEqual(kept, [{ ...demands[0], keptBytes: 80 }]);
  });

  it("shows only durable values if recent values are hidden", () => {
    const harness = createDurable();
    for (const value of ["1", "2"]) for (const name of ["a/1", "b"]) harness.set(name, value);
    assert.ok(finish(open(harness, "b", false).listVersions(9)).every(({ entry }) => !entry));
    assert.throws(() => finish(open(harness, "b", false).listEntries({ index: 3 })), /keep_values/);
    assert.equal(finish(open(harness, "a/", false).listEntries({ index: 3 }))[0]?.value, "1");
  });

  it("refuses retention rules with overlapping prefixes", () => {
    for (const prefix of ["", "a", "a/b"])
      assert.equal(
        createDurable().run("history.retain", { prefix: key(prefix), limits }).kind,
        "refused",
      );
  });
});

describe("durable history", () => {
  const listActions = (harness: StoreHarness, prefix: string) =>
    listVersions(harness, prefix).map((version) => `${version.action} ${version.key}`);

  it("keeps the versions of other keys when one is purged", async () => {
    const harness = createDurable();
    for (const name of ["a/1", "a/2"]) harness.set(name);
    assertDone(harness.run("history.purge", { key: key("a/1"), recurse: false }));
    assert.deepEqual(listActions(await reload(harness), "a/"), [
      "purge a/1",
      "set a/2",
      "start a/",
    ]);
  });

  it("ends at a purge of the whole prefix, and stores none of its old values", async () => {
    const harness = createDurable();
    harness.set("a/1", "password");
    harness.remove("a/1");
    assertDone(harness.run("history.purge", { key: key("a/"), recurse: true }));
    const copy = await reload(harness);
    assert.deepEqual(listActions(copy, "a/"), ["purge-tree a/"]);
    assert.ok(!Buffer.concat([...copy.store.snapshot().chunks()]).includes("password"));
    assert.throws(() => listAt(copy, "a/", { index: 2 }), /only to index 4, because of a purge$/);
  });
});

describe("the removal of durable history", () => {
  it("leaves no purged value in a snapshot, but keeps the other keys of a deleted tree", async () => {
    const harness = createDurable();
    harness.set("a/secret", "hunter2");
    harness.set("a/secret", "hunter2 again");
    harness.set("a/kept", "1");
    const { index } = harness;
    harness.write({ verb: "delete-tree", prefix: key("a/") });
    harness.run("history.purge", { key: key("a/secret"), recurse: false });
    assert.equal(Buffer.concat([...harness.store.snapshot().chunks()]).includes("hunter2"), false);
    assert.equal(listAt(await reload(harness), "a/kept", { index }).length, 1);
  });

  it("keeps the rows when the limits change, and deletes them with the rule", () => {
    const harness = createDurable();
    const { history, retention } = harness.store.tables;
    harness.set("a/1");
    assertDone(
      harness.run("history.retain", { prefix: key("a/"), limits: { ...limits, maxBytes: 2 } }),
    );
    assert.deepEqual([history.rows.size, retention.rows.get("a/")?.startIndex], [1, 1]);
    assertDone(harness.run("history.retain", { prefix: key("a/"), limits: undefined }));
    assert.deepEqual([history.rows.size, retention.rows.size], [0, 0]);
  });

  it("starts again at a restore, because the snapshot's history lacks the discarded writes", () => {
    const harness = createDurable();
    harness.run("version.raise", { version: LOG_VERSION, epoch: "0123456789ab" });
    harness.set("a/1");
    const saved = Buffer.concat([...harness.store.snapshot().chunks()]);
    harness.run("restore", { step: "begin", id: "r" });
    harness.run("restore", { step: "chunk", id: "r", number: 0, bytes: saved });
    harness.run("restore", { step: "commit", id: "r", chunks: 1, keep: { tokenId: "" } });
    const { history, retention } = harness.store.tables;
    assert.deepEqual(
      [history.rows.size, retention.rows.get("a/")?.startIndex],
      [0, harness.store.lastIndex],
    );
  });
});
