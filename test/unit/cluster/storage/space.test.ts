import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { RaftStorage } from "../../../../src/cluster/raft/index.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { until } from "../../../support/until.ts";
import {
  batch,
  commands,
  hardState,
  measureDirectory,
  metaAt,
  StorageFixture,
  saveSnapshot,
} from "./fixture.ts";

const MIB = 1024 * 1024;
const STATE = Buffer.alloc(3 * MIB, 1);

/** Opens storage whose directory appears to be alone on a disk of 8 MiB, with a reserve of 1. */
function openOnSmallDisk(fixture: StorageFixture): Promise<RaftStorage> {
  fixture.platform.files.space = async () => ({
    device: 1,
    capacityBytes: 8 * MIB,
    freeBytes: 8 * MIB - measureDirectory(fixture.directory),
  });
  return fixture.open();
}

function listSnapshots({ directory }: StorageFixture): readonly string[] {
  return readdirSync(join(directory, "raft", "snapshots")).sort();
}

describe("snapshots on a small disk", () => {
  it("delete the previous snapshot to make room", async () => {
    await using fixture = await StorageFixture.create();
    await using storage = await openOnSmallDisk(fixture);
    for (const index of [1, 2]) await saveSnapshot(storage, metaAt(index), STATE);
    assert.ok(((await storage.measureSpace?.())?.availableBytes ?? 0) > STATE.length + MIB);

    const sink = await storage.snapshots.create(metaAt(3), STATE.length);

    assert.deepEqual(listSnapshots(fixture), ["1-2-2", "tmp-1-3-3"]);
    await sink.abort();
  });

  it("are refused with the figures, before or while they are written", async () => {
    await using fixture = await StorageFixture.create();
    await using storage = await openOnSmallDisk(fixture);
    await saveSnapshot(storage, metaAt(1), STATE);
    await assert.rejects(storage.snapshots.create(metaAt(2), 5 * MIB), {
      code: "disk",
      message: /needs at least 5\.0 MiB, and 0\.5 MiB of the 5\.0 MiB available must stay free/,
    });

    const sink = await storage.snapshots.create(metaAt(2));
    await assert.rejects(
      async () => {
        for (let n = 0; n < 100; n++) await sink.write(STATE.subarray(0, MIB / 8));
      },
      { code: "disk" },
    );
    assert.ok(measureDirectory(fixture.directory) <= 7.5 * MIB);
    await sink.abort();
    assert.deepEqual(listSnapshots(fixture), ["1-1-1"]);
  });
});

describe("compaction", () => {
  it("frees a previous snapshot that is much larger than the newest", async () => {
    await using fixture = await StorageFixture.create();
    await using storage = await fixture.open();
    await saveSnapshot(storage, metaAt(1), STATE);
    await saveSnapshot(storage, metaAt(2));
    assert.deepEqual(listSnapshots(fixture), ["1-2-2"]);
  });

  it("frees the log's files and the snapshot that the log no longer reaches", async () => {
    await using fixture = await StorageFixture.create();
    await using storage = await fixture.open();
    await storage.log.load();
    for (let index = 1; index <= 40; index++)
      await storage.log.write(
        batch(commands(index, index, 1, MIB / 4), { hardState: hardState(1) }),
      );
    for (const index of [20, 40]) await saveSnapshot(storage, metaAt(index));

    // The second compaction arrives while LevelDB is still reclaiming the first.
    await storage.log.compact(asLogIndex(20));
    assert.equal(listSnapshots(fixture).length, 2);
    await storage.log.compact(asLogIndex(40));

    await until("the old snapshot is deleted", () => listSnapshots(fixture).length === 1);
    await until("the space is freed", () => measureDirectory(fixture.logDirectory) < MIB);
  });
});
