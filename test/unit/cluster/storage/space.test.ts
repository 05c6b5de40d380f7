import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync, statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { RaftStorage } from "../../../../src/cluster/raft/index.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { cannotRun } from "../../../support/missing.ts";
import { until } from "../../../support/until.ts";
import { batch, commands, hardState, metaAt, StorageFixture, saveSnapshot } from "./fixture.ts";

const MIB = 1024 * 1024;
const STATE = Buffer.alloc(3 * MIB, 1);

function measureDirectory(path: string): number {
  const sizes = readdirSync(path, { withFileTypes: true }).map((entry) =>
    entry.isDirectory()
      ? measureDirectory(join(path, entry.name))
      : (statSync(join(path, entry.name), { throwIfNoEntry: false })?.size ?? 0),
  );
  return sizes.reduce((sum, size) => sum + size, 0);
}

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

/** Appends until LevelDB starts to merge its six tables. Returns the last index. */
async function appendUntilCompaction(
  fixture: StorageFixture,
  storage: RaftStorage,
): Promise<number> {
  const countFiles = (suffix: string): number =>
    readdirSync(fixture.logDirectory).filter((name) => name.endsWith(suffix)).length;
  let index = 0;
  while (countFiles(".ldb") < 6) {
    index++;
    await storage.log.write(batch(commands(index, index, 1, MIB), { hardState: hardState(1) }));
    await until("the memtable is flushed", () => countFiles(".log") === 1);
  }
  return index;
}

describe("a LevelDB compaction that fills the disk", () => {
  for (const trigger of ["measurement", "write", "restart"] as const)
    it(`is undone by the next ${trigger}, and loses no entry`, async (t) => {
      await using fixture = await StorageFixture.create();
      const { directory } = fixture;
      if (spawnSync("mount", ["-t", "tmpfs", "-o", "size=32m", "tmpfs", directory]).status !== 0)
        return cannotRun(t, "root, for a small file system (disk full)");
      using _mount = { [Symbol.dispose]: () => void execFileSync("umount", ["--lazy", directory]) };
      await using storage = await fixture.open();
      await storage.log.load();
      let last = await appendUntilCompaction(fixture, storage);
      await until("the disk is full", () => statfsSync(directory).bavail === 0);

      if (trigger === "measurement") {
        const space = await storage.measureSpace?.();
        assert.ok((space?.compactionBytes ?? 0) > 20 * MIB);
        assert.ok(measureDirectory(directory) < 28 * MIB);
      }
      if (trigger !== "restart") {
        execFileSync("mount", ["-o", "remount,size=96m", directory]);
        last++;
        await storage.log.write(batch(commands(last, last, 1, MIB)));
      }
      await storage[Symbol.asyncDispose]();

      assert.deepEqual((await fixture.loadStored()).entries, commands(1, last, 1, MIB));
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
