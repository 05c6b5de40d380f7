import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PARTIAL_SUFFIX } from "../../../../src/daemon/backup/destination/directory.ts";
import { ABANDONED_LOG_AGE_MS } from "../../../../src/daemon/backup/limits.ts";
import { BackupRetention } from "../../../../src/daemon/backup/retention.ts";
import { createMemoryBackups, encodeLog, formatName } from "./memory-backups.ts";

const EMPTY = Buffer.alloc(0);

describe("the retention of backups", () => {
  // The index of a snapshot is also its time, and 5000 is in the future.
  for (const [behavior, retain, saved, kept] of [
    ["keeps the newest snapshots", 3, [1, 2, 3, 4], [2, 3, 4]],
    ["keeps all snapshots if there is no limit", 0, [5000, 1, 2], [1, 2, 5000]],
    ["keeps a snapshot that has replaced one of the same name", 1, [1, 1], [1]],
    ["keeps a snapshot with a future date at first", 2, [5000, 1], [1, 5000]],
    ["deletes a snapshot with a future date after enough others", 2, [5000, 1, 2], [1, 2]],
  ] as const)
    it(behavior, async () => {
      const { objects, options, list } = createMemoryBackups(retain);
      const retention = new BackupRetention(options);
      for (const index of saved) {
        const listing = await list();
        objects.set(formatName("snap", index), EMPTY);
        await retention.expireSnapshots(listing, formatName("snap", index));
      }
      assert.deepEqual(
        (await list()).snapshots.map(({ index }) => index),
        kept,
      );
    });

  it("does not let a snapshot with a future date displace a recent one", async () => {
    const { objects, options, list } = createMemoryBackups(2);
    for (const index of [1, 2, 5000]) objects.set(formatName("snap", index), EMPTY);
    await new BackupRetention(options).expireSnapshots(await list(), formatName("snap", 3));
    assert.deepEqual(
      (await list()).snapshots.map(({ index }) => index),
      [2, 5000],
    );
  });

  it("deletes only the logs that the oldest snapshot contains completely", async () => {
    const { objects, options, list } = createMemoryBackups();
    for (const index of [4, 9]) objects.set(formatName("snap", index), EMPTY);
    for (const after of [2, 3, 6])
      objects.set(formatName("log", after), await encodeLog(after, after + 2));
    objects.set(formatName("log", 4), Buffer.from("unreadable"));
    await new BackupRetention(options).expireLogs(await list());
    assert.deepEqual(
      (await list()).logs.map(({ index }) => index),
      [3, 4, 6],
    );
  });

  it("keeps the partial files of a running write and of another datacenter or epoch", async () => {
    const { objects, clock, options, list } = createMemoryBackups();
    const kept = [
      formatName("log", 2),
      formatName("snap", 1, { datacenter: "dc2" }),
      formatName("snap", 1, { epoch: "f".repeat(12) }),
    ];
    for (const name of [...kept, formatName("log", 1), formatName("snap", 2)])
      objects.set(name + PARTIAL_SUFFIX, EMPTY);
    clock.advanceTo(2 + ABANDONED_LOG_AGE_MS);
    await new BackupRetention(options).removePartialFiles(await list());
    assert.deepEqual(
      [...objects.keys()],
      kept.map((name) => name + PARTIAL_SUFFIX),
    );
  });
});
