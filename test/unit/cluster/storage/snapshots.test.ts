import assert from "node:assert/strict";
import { cp, mkdir, open, readdir, truncate } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { SnapshotSource } from "../../../../src/cluster/raft/index.ts";
import { openInMemoryStorage } from "../../../../src/cluster/storage/index.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { batch, commands, hardState, metaAt, StorageFixture, saveSnapshot } from "./fixture.ts";

const STATE = Buffer.from(Array.from({ length: 700_001 }, (_, at) => (at * 31) % 253));

describe("snapshot store", () => {
  it("reads the newest snapshot at any offset after a restart", async () => {
    await using bench = await StorageFixture.create();
    {
      await using storage = await bench.open();
      await saveSnapshot(storage, metaAt(5), Buffer.from("old"));
      await saveSnapshot(storage, metaAt(9), STATE);
    }
    await using storage = await bench.open();

    const source = await newest(storage);

    assert.deepEqual(source.meta, metaAt(9));
    assert.equal(source.sizeBytes, STATE.length);
    for (const [offset, length] of [
      [0, 10],
      [262_140, 10],
      [100_000, 500_000],
      [700_000, 99],
      [700_001, 5],
    ] as const) {
      assert.ok(
        Buffer.from(await source.readAt(offset, length)).equals(
          STATE.subarray(offset, offset + length),
        ),
        `${length} bytes from ${offset}`,
      );
    }
  });

  it("retains two snapshots, plus any that are being read", async () => {
    await using bench = await StorageFixture.create();
    await using storage = await bench.open();
    await saveSnapshot(storage, metaAt(1), STATE);
    const reading = await newest(storage);
    for (const index of [2, 3, 4]) await saveSnapshot(storage, metaAt(index));

    assert.deepEqual(await listSnapshotDirs(bench), ["1-1-1", "1-3-3", "1-4-4"]);
    assert.equal((await reading.readAt(0, 20)).length, 20);
    await reading.close();
    assert.deepEqual(await listSnapshotDirs(bench), ["1-3-3", "1-4-4"]);
  });

  it("loads the newer of two snapshots with the same index, as happens after quorum recovery", async () => {
    await using bench = await StorageFixture.create();
    const forced = { ...metaAt(5), configuration: { servers: [] } };
    {
      await using storage = await bench.open();
      await saveSnapshot(storage, metaAt(5));
      await saveSnapshot(storage, forced);
    }

    assert.deepEqual((await bench.loadStored()).snapshot, forced);
  });

  it("hides an uncommitted snapshot and removes crash leftovers", async () => {
    await using bench = await StorageFixture.create();
    await using crashed = await StorageFixture.create();
    {
      await using storage = await bench.open();
      const sink = await storage.snapshots.create(metaAt(7));
      await sink.write(STATE);
      assert.equal(await storage.snapshots.latest(), undefined);
      await cp(snapshotsDir(bench), snapshotsDir(crashed), { recursive: true });
      await sink.abort();
    }
    assert.deepEqual(await listSnapshotDirs(bench), []);
    assert.deepEqual(await listSnapshotDirs(crashed), ["tmp-1-7-1"]);

    assert.equal((await crashed.loadStored()).snapshot, undefined);
    assert.deepEqual(await listSnapshotDirs(crashed), []);
  });

  it("rejects a read from a corrupted block", async () => {
    await using bench = await StorageFixture.create();
    await using storage = await bench.open();
    await saveSnapshot(storage, metaAt(9), STATE);
    const source = await newest(storage);
    await flipBit(join(snapshotsDir(bench), "1-9-1", "state.bin"), 300_000);

    assert.equal((await source.readAt(0, 1000)).length, 1000);
    await assert.rejects(source.readAt(299_999, 1), {
      code: "corrupt",
      message: /state\.bin": the block at byte 262144 fails its checksum/,
    });
  });
});

describe("a damaged snapshot", () => {
  const damages: Readonly<Record<string, (directory: string) => Promise<void>>> = {
    "state.bin spoilt": (directory) => flipBit(join(directory, "state.bin"), 5),
    "state.bin cut": (directory) => truncate(join(directory, "state.bin"), 3),
    "meta.json spoilt": (directory) => flipBit(join(directory, "meta.json"), 40),
    "meta.json not there": (directory) => truncate(join(directory, "meta.json"), 0),
  };
  for (const [name, damage] of Object.entries(damages)) {
    it(`falls back to the previous snapshot if the log has all entries since that snapshot: ${name}`, async () => {
      await using bench = await StorageFixture.create();
      await withTwoSnapshots(bench, 10);
      await damage(join(snapshotsDir(bench), "1-20-2"));

      const stored = await bench.loadStored();

      assert.deepEqual(stored.snapshot, metaAt(10));
      assert.equal(stored.entries.at(-1)?.index, 30);
      assert.match(bench.lines.join(""), /Set aside a damaged snapshot/);
      assert.deepEqual(await listSnapshotDirs(bench), ["1-10-1", "damaged-1-20-2"]);
    });

    it(`fails to open if the log was compacted past the previous snapshot: ${name}`, async () => {
      await using bench = await StorageFixture.create();
      await withTwoSnapshots(bench, 15);
      await damage(join(snapshotsDir(bench), "1-20-2"));

      await assert.rejects(bench.loadStored(), {
        code: "corrupt",
        message: /compacted up to index 15, but there is no snapshot/,
      });
      assert.deepEqual(await listSnapshotDirs(bench), ["1-20-2"]);
    });
  }
});

describe("in-memory storage", () => {
  it("starts empty, accepts all writes and keeps the newest snapshot", async () => {
    await using storage = openInMemoryStorage();
    assert.deepEqual(await storage.log.load(), {
      hardState: hardState(0),
      snapshot: undefined,
      entries: [],
    });
    await storage.log.write(batch(commands(1, 3), { hardState: hardState(1) }));
    await storage.log.compact(asLogIndex(2));
    assert.equal(await storage.snapshots.latest(), undefined);
    await saveSnapshot(storage, metaAt(2), STATE);

    const source = await newest(storage);

    assert.deepEqual(source.meta, metaAt(2));
    assert.equal(source.sizeBytes, STATE.length);
    for (const offset of [7, 262_000, 700_000, 700_001])
      assert.ok(STATE.subarray(offset, offset + 1000).equals(await source.readAt(offset, 1000)));
  });
});

async function withTwoSnapshots(bench: StorageFixture, cutAt: number): Promise<void> {
  await using storage = await bench.open();
  await storage.log.load();
  for (const entry of commands(1, 30))
    await storage.log.write(batch([entry], { hardState: hardState(1) }));
  await saveSnapshot(storage, metaAt(10));
  await saveSnapshot(storage, metaAt(20));
  await storage.log.compact(asLogIndex(cutAt));
}

async function newest(storage: {
  readonly snapshots: { latest(): Promise<SnapshotSource | undefined> };
}): Promise<SnapshotSource> {
  const source = await storage.snapshots.latest();
  assert.ok(source !== undefined);
  return source;
}

function snapshotsDir(bench: StorageFixture): string {
  return join(bench.directory, "raft", "snapshots");
}

async function listSnapshotDirs(bench: StorageFixture): Promise<string[]> {
  await mkdir(snapshotsDir(bench), { recursive: true });
  return (await readdir(snapshotsDir(bench))).sort();
}

async function flipBit(path: string, at: number): Promise<void> {
  const file = await open(path, "r+");
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, at);
  await file.write(Buffer.from([(buffer[0] ?? 0) ^ 1]), 0, 1, at);
  await file.close();
}
