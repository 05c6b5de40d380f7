import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";

/** Checks of the syncs in each source file or directory below `src/`. They get an empty directory. */
export type SyncChecks = Readonly<
  Record<string, (directory: string, tracker: SyncTracker, t: TestContext) => Promise<void>>
>;

/** Observes this process's syncs on real files, and tells what a power loss could undo. */
export class SyncTracker {
  /** The files that were renamed into place before they were synced. */
  readonly earlyRenames: string[] = [];
  /** The contents of each inode at its last sync. */
  readonly #synced = new Map<number, string>();

  /** Observes until the test ends. */
  static async start({ mock }: TestContext): Promise<SyncTracker> {
    const tracker = new SyncTracker();
    const record = (fd: number): void => tracker.#record(`/proc/self/fd/${fd}`);
    await using handle = await fs.promises.open("/dev/null");
    mock.method(Object.getPrototypeOf(handle), "sync", async function (this: typeof handle) {
      record(this.fd);
    });
    mock.method(fs, "fsyncSync", record);
    mock.method(fs, "fsync", (fd: number, done: () => void) => {
      record(fd);
      process.nextTick(done);
    });
    const { rename } = fs.promises;
    mock.method(fs.promises, "rename", (from: string, to: string) => {
      if (!tracker.#isSynced(from)) tracker.earlyRenames.push(to);
      return rename(from, to);
    });
    return tracker;
  }

  /** Records a sync of the whole file system. */
  recordTree(root: string): void {
    for (const path of listTree(root)) this.#record(path);
  }

  /** Records a change that is not visible in the contents, such as one to an attribute. */
  recordChange(path: string): void {
    this.#synced.set(fs.statSync(path).ino, "outdated");
  }

  /** Fails unless a file, or a directory with all its entries, would survive a power loss. */
  assertSynced(root: string): void {
    assert.deepEqual(
      listTree(root).filter((path) => !this.#isSynced(path)),
      [],
    );
  }

  #record(path: string): void {
    this.#synced.set(fs.statSync(path).ino, readContents(path));
  }

  #isSynced(path: string): boolean {
    return readContents(path) === (this.#synced.get(fs.statSync(path).ino) ?? "");
  }
}

function readContents(path: string): string {
  const isDirectory = fs.statSync(path).isDirectory();
  return isDirectory ? fs.readdirSync(path).sort().join("/") : fs.readFileSync(path, "latin1");
}

function listTree(root: string): string[] {
  const names = fs.statSync(root).isDirectory() ? fs.readdirSync(root) : [];
  return [root, ...names.flatMap((name) => listTree(join(root, name)))];
}
