import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { describe, it } from "node:test";
import { StatusError } from "../../../../src/api/client/errors.ts";
import {
  commitChanges,
  listParentFolders,
  nameWriteOperation,
  PlanProgress,
  planChanges,
  planReversal,
  type RestoreChange,
  type StoredEntry,
  splitIntoBatches,
} from "../../../../src/api/client/key-plan.ts";
import { SEMAPHORE_FLAGS } from "../../../../src/lib/util/net/lock-flags.ts";

const PRUNE_ALL = { prunes: () => true };
const ONE_KEY = { keys: 1, bytes: 100 };

function entry(key: string, value = "v", fields: Partial<StoredEntry> = {}): StoredEntry {
  const indexes = { lockIndex: 0, createIndex: 1, modifyIndex: 1 };
  return { key, value: Buffer.from(value), flags: 0n, session: "", ...indexes, ...fields };
}

function plan(
  wanted: readonly StoredEntry[],
  existing: readonly StoredEntry[],
  rules: Parameters<typeof planChanges>[2] = {},
) {
  return planChanges(wanted, Readable.from([existing]), rules);
}

function summarize(changes: readonly RestoreChange[]): string[] {
  return changes.map(({ action, key, isLocked }) => `${isLocked ? "skip" : action} ${key}`);
}

describe("planning a bulk write", () => {
  it("deletes only the unwanted keys that the rules select", async () => {
    const existing = [entry("a"), entry("b"), entry("c")];
    assert.deepEqual(await plan([entry("a")], existing), []);
    const changes = await plan([entry("a")], existing, { prunes: ({ key }) => key !== "b" });
    assert.deepEqual(summarize(changes), ["delete c"]);
  });

  it("updates a key whose value, flags or lifetime differ", async () => {
    for (const fields of [{ value: Buffer.from("new") }, { flags: 1n }, { expiresAfterMs: 5 }])
      assert.deepEqual(summarize(await plan([entry("a", "v", fields)], [entry("a")])), [
        "update a",
      ]);
  });

  it("rewrites an unchanged key on request, so that its lifetime restarts", async () => {
    const changes = await plan([entry("a")], [entry("a")], { rewrites: true });
    assert.deepEqual(summarize(changes), ["update a"]);
  });

  it("keeps a key's flags if the source has only values", async () => {
    const existing = [entry("a", "old", { flags: 7n })];
    const [change] = await plan([entry("a", "new")], existing, { keepsFlags: true });
    assert.deepEqual(change?.entry, entry("a", "new", { flags: 7n }));
  });

  it("skips the keys of locks and semaphores unless told to ignore locks", async () => {
    const held = [entry("a", "v", { session: "s" }), entry("b", "v", { flags: SEMAPHORE_FLAGS })];
    assert.deepEqual(summarize(await plan([], held, PRUNE_ALL)), ["skip a", "skip b"]);
    assert.deepEqual(summarize(await plan(held, [])), ["skip a", "skip b"]);
    const forced = await plan([], held, { ...PRUNE_ALL, ignoresLocks: true });
    assert.deepEqual(summarize(forced), ["delete a", "delete b"]);
  });

  it("recreates a key that would have outlived its session", async () => {
    const wanted = [entry("a", "v", { session: "s" })];
    const changes = await plan(wanted, [], { releasingSessions: new Set(["s"]) });
    assert.deepEqual(summarize(changes), ["create a"]);
  });

  it("distinguishes keys whose invalid bytes decode to the same text", async () => {
    const wanted = [0xfe, 0xff].map((byte) => entry("\ufffd", "v", { keyBytes: Buffer.of(byte) }));
    assert.equal((await plan(wanted, [])).length, 2);
  });

  it("reverses a creation and a deletion, and leaves a matching key alone", () => {
    assert.deepEqual(summarize(planReversal(undefined, entry("a"), false)), ["delete a"]);
    assert.deepEqual(summarize(planReversal(entry("a"), undefined, false)), ["create a"]);
    assert.deepEqual(planReversal(entry("a"), entry("a"), false), []);
  });

  it("lists the parent folders of a key at every depth", () => {
    assert.deepEqual([...listParentFolders(["a/b/c"])], ["a/", "a/b/"]);
  });

  it("gives writes of different keys different names", () => {
    assert.notEqual(nameWriteOperation("", [entry("a")]), nameWriteOperation("", [entry("b")]));
  });
});

describe("committing a bulk write", () => {
  it("reports locked, superseded and concurrently changed keys as conflicts", async () => {
    const changes = [
      ...planReversal(undefined, entry("locked", "v", { session: "s" }), false),
      ...planReversal(undefined, entry("superseded"), true),
      ...(await plan([entry("a"), entry("changed")], [])),
    ];
    const written: string[] = [];
    const result = await commitChanges(changes, { keys: 10, bytes: 100 }, async (batch) => {
      written.push(...summarize(batch));
      return ["changed"];
    });
    assert.deepEqual(written, ["create a", "create changed"]);
    assert.deepEqual(result, { restored: 1, conflicts: ["locked", "superseded", "changed"] });
  });

  /** Commits two creations and a deletion one at a time, and fails the second request. */
  async function commitWithFailure(status: number): Promise<string[]> {
    const changes = await plan([entry("a"), entry("b")], [entry("c")], PRUNE_ALL);
    const sent: string[] = [];
    await commitChanges(changes, ONE_KEY, async (batch, isShortOfRoom) => {
      sent.push(`${summarize(batch)}${isShortOfRoom ? ", short of room" : ""}`);
      if (sent.length === 2) throw new StatusError(status, "refused");
      return [];
    });
    return sent;
  }

  it("deletes first and then retries a write that the quota has refused", async () => {
    assert.deepEqual(await commitWithFailure(507), [
      "create a",
      "create b",
      "delete c, short of room",
      "create b, short of room",
    ]);
  });

  it("stops at any other error", async () => {
    await assert.rejects(commitWithFailure(403), { status: 403 });
  });

  it("fills each batch up to its size limit, and sends a larger entry alone", async () => {
    const changes = await plan([entry("large"), entry("a"), entry("b"), entry("c")], []);
    const batches = [...splitIntoBatches(changes, { keys: 10, bytes: 4 })];
    assert.deepEqual(
      batches.map(({ length }) => length),
      [1, 2, 1],
    );
  });

  it("marks the last batch that changes a key as the end of the plan", async () => {
    const existing = [entry("b"), entry("c", "v", { session: "s" })];
    const changes = await plan([entry("a")], existing, PRUNE_ALL);
    const progress = new PlanProgress(changes);
    assert.equal(await progress.write(changes.slice(0, 1), async (hasMore) => hasMore), true);
    assert.equal(await progress.write(changes.slice(1, 2), async (hasMore) => hasMore), false);
  });

  it("counts a remaining update as part of the plan only if it changes its key", async () => {
    for (const value of ["old", "new"]) {
      const changes = await plan([entry("a", value)], [entry("a", "old")], { rewrites: true });
      const progress = new PlanProgress(changes);
      assert.equal(await progress.write([], async (hasMore) => hasMore), value === "new");
    }
  });
});
