import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync, statfsSync } from "node:fs";
import { describe, it } from "node:test";
import type { RaftStorage } from "../../../src/cluster/raft/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import {
  batch,
  commands,
  hardState,
  measureDirectory,
  StorageFixture,
} from "../../unit/cluster/storage/fixture.ts";

const MIB = 1024 * 1024;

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
