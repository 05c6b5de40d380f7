import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { describe, it } from "node:test";
import { createSnapshotFiles } from "../../../src/daemon/roles/snapshot-files.ts";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";

describe("the files that undo restores", () => {
  it("are not evicted by restores that never take effect", async (t) => {
    const dataDir = mkdtempSync(join(tmpdir(), "kvorum-undo-"));
    t.after(() => rmSync(dataDir, { recursive: true }));
    await using scope = new Scope();
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    let index = 0;
    const saveBackup = async () => ({ index, chunks: Readable.from([Buffer.from("state")]) });
    const files = createSnapshotFiles(
      { config: { dataDir }, platform } as never,
      saveBackup as never,
    );
    const save = async (at: number, lastRestoreIndex: number) => {
      index = at;
      await files.saveBeforeRestore(lastRestoreIndex);
      return readdirSync(dataDir)
        .map((name) => Number(/\d+/.exec(name)))
        .sort();
    };

    for (const at of [10, 20, 30]) await save(at, at - 9);
    for (const at of [40, 41, 42]) assert.deepEqual(await save(at, 31), [10, 20, 30, at]);
    assert.deepEqual(await save(50, 43), [20, 30, 42, 50]);
  });
});
