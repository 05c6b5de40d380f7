import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { LogWriteBatch, SnapshotStore } from "../../../../src/cluster/raft/index.ts";
import { FormatVersionFile } from "../../../../src/cluster/storage/format.ts";
import { FormatVersionUpgrader } from "../../../../src/cluster/storage/open-level.ts";
import {
  encodeCommand,
  getEntryLogVersion,
  getSnapshotClusterVersion,
} from "../../../../src/server/state/index.ts";
import { assertDone, StoreHarness as StateBench } from "../../server/state/harness.ts";
import { StorageFixture } from "./fixture.ts";

const readFormat = async (bench: StorageFixture): Promise<unknown> =>
  JSON.parse(await readFile(join(bench.directory, "format.json"), "utf8"));

async function createFile(bench: StorageFixture): Promise<FormatVersionFile> {
  const file = new FormatVersionFile(bench.platform.files, bench.directory);
  await file.update();
  return file;
}

describe("the data format number", () => {
  it("stays at 1 or 2 until the log version increases, and never decreases afterward", async () => {
    await using bench = await StorageFixture.create();
    const file = await createFile(bench);
    await file.update({ encrypted: true });
    assert.deepEqual(await readFormat(bench), { version: 2 });
    await Promise.all([
      file.update({ logVersion: 2 }),
      file.update({ encrypted: false }),
      file.update({ logVersion: 1 }),
    ]);
    assert.deepEqual(await readFormat(bench), { version: 3, encrypted: false });
    await file.update({ encrypted: true });
    assert.deepEqual(await file.read(), { logVersion: 2, encrypted: true });
  });

  it("increases before a newer log entry is written", async () => {
    await using bench = await StorageFixture.create();
    const atWrite: unknown[] = [];
    const write = new FormatVersionUpgrader(await createFile(bench), {
      entryVersion: getEntryLogVersion,
      snapshotVersion: getSnapshotClusterVersion,
    }).wrapWrite(async () => void atWrite.push(await readFormat(bench)));
    for (const data of [
      encodeCommand({ type: "kv.reap", body: { upTo: 1 } }),
      encodeCommand({ type: "version.raise", body: { version: 2 } }),
    ]) {
      await write({ entries: [{ kind: "command", data }] } as unknown as LogWriteBatch);
    }
    assert.deepEqual(atWrite, [{ version: 1 }, { version: 3, encrypted: false }]);
  });

  it("increases before a newer snapshot is written", async () => {
    await using bench = await StorageFixture.create();
    const atWrite: unknown[] = [];
    const sink = { write: async () => void atWrite.push(await readFormat(bench)) };
    const snapshots = new FormatVersionUpgrader(await createFile(bench), {
      entryVersion: getEntryLogVersion,
      snapshotVersion: getSnapshotClusterVersion,
    }).wrapSnapshots({
      create: async () => sink,
    } as unknown as SnapshotStore);
    const state = new StateBench();
    const save = async (): Promise<void> => {
      const guarded = await snapshots.create(undefined as never);
      for (const chunk of state.store.snapshot().chunks()) await guarded.write(chunk);
    };
    await save();
    assertDone(state.run("version.raise", { version: 2 }));
    await save();
    assert.deepEqual(atWrite, [{ version: 1 }, { version: 3, encrypted: false }]);
  });
});
