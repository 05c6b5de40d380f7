// What the syncs of volume copies and imports guarantee.
import assert from "node:assert/strict";
import fs from "node:fs";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import {
  commitStagedContents,
  ensureDataId,
  loadFileCalls,
  markDataId,
  stageContents,
  type Tree,
  TreeExtractor,
  TreePacker,
} from "../../../../src/workloads/agent/archive/index.ts";
import type { SyncChecks, SyncTracker } from "./sync-tracker.ts";

/** Exceeds what an extraction may leave unsynced. */
const LARGE_FILE_BYTES = 33 * 1024 * 1024;

export const CHECKS: SyncChecks = {
  "workloads/agent/archive/tree.ts": checkExtraction,
  "workloads/agent/archive/extract.ts": async (directory, tracker, t) => {
    await checkExtraction(directory, tracker);
    const syncFileSystem = t.mock.fn(async () => {});
    const calls = { ...(await requireCalls()), syncFileSystem };
    await extractFile(createTree(directory, calls), LARGE_FILE_BYTES);
    assert.ok(syncFileSystem.mock.callCount() > 1, "a large copy is synced while it is written");
  },
  "workloads/agent/archive/file-calls.ts": async () => {
    // Only the kernel can reject the descriptor.
    await assert.rejects((await requireCalls()).syncFileSystem(2 ** 30), { code: "disk" });
  },
  "workloads/agent/archive/data-id.ts": async (directory, tracker, t) => {
    const writeXattr = t.mock.fn(() => tracker.recordChange(tree.root));
    const tree: Tree = createTree(directory, { ...(await requireCalls()), writeXattr });
    ensureDataId(tree, "id");
    assert.equal(writeXattr.mock.callCount(), 1);
    tracker.assertSynced(tree.root);
    // The mock stores no attribute, so the ID needs a marker file.
    markDataId(tree, "id");
    tracker.assertSynced(tree.root);
  },
  "workloads/agent/archive/replace.ts": async (directory, tracker, t) => {
    const tree = createTree(directory);
    await extractFile(tree, 1);
    await stageContents(tree, "id", (staged) => extractFile(staged, 2));
    tracker.assertSynced(tree.root);
    const { renameSync } = fs;
    t.mock.method(fs, "renameSync", (from: fs.PathLike, to: fs.PathLike) => {
      // Each phase of the commit is on disk before a rename says that it is over.
      if (["ready", "done"].includes(basename(String(to)))) tracker.assertSynced(tree.root);
      renameSync(from, to);
    });
    commitStagedContents(tree, "id");
    tracker.assertSynced(tree.root);
  },
};

/** An extracted tree is on disk, with and without the optional system calls. */
async function checkExtraction(directory: string, tracker: SyncTracker): Promise<void> {
  const syncFileSystem = async (): Promise<void> => tracker.recordTree(directory);
  for (const calls of [undefined, { ...(await requireCalls()), syncFileSystem }]) {
    const tree = createTree(directory, calls);
    await extractFile(tree, 1);
    tracker.assertSynced(tree.root);
  }
}

async function requireCalls(): Promise<NonNullable<Tree["calls"]>> {
  return (await loadFileCalls()) ?? assert.fail("koffi is not installed");
}

function createTree(directory: string, calls?: Tree["calls"]): Tree {
  return { root: fs.mkdtempSync(join(directory, "tree")), calls, idOffset: { uid: 0, gid: 0 } };
}

async function extractFile(tree: Tree, bytes: number): Promise<void> {
  const source = createTree(tree.root);
  fs.writeFileSync(join(source.root, `file-${bytes}`), Buffer.alloc(bytes, "x"));
  const archive = Array.from(new TreePacker(source).pack(), (chunk) => Buffer.from(chunk));
  fs.rmSync(source.root, { recursive: true });
  await new TreeExtractor(tree, { keepsSetuid: true }).extract(Readable.from(archive));
}
