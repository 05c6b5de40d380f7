/**
 * A child process that fills a small file system with log entries, frees some space, and verifies
 * that no acknowledged entry was lost.
 */
import assert from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { RaftLogEntry } from "../../../src/cluster/raft/index.ts";
import { openLevelDbStorage } from "../../../src/cluster/storage/index.ts";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import {
  assertEntries,
  batch,
  commands,
  hardState,
  metaAt,
} from "../../unit/cluster/storage/fixture.ts";

const [mount = ""] = process.argv.slice(2);
const directory = join(mount, "data");
const ballast = join(mount, "ballast");
await writeFile(ballast, Buffer.alloc(20 * 1024 * 1024));
const platform = createRealPlatform(new Scope(), {
  log: { level: "warn", write: (text) => void process.stderr.write(text) },
});

const acknowledged: RaftLogEntry[] = [];
const storage = await openLevelDbStorage({ platform, directory });
await storage.log.load();
await storage.log.write(batch([], { hardState: hardState(1, "voted") }));
let failure: unknown;
while (failure === undefined) {
  const entries = commands(acknowledged.length + 1, acknowledged.length + 10, 1, 3000);
  await storage.log.write(batch(entries)).then(
    () => acknowledged.push(...entries),
    (error: unknown) => {
      failure = error;
    },
  );
}
assert.match(String(failure), /Cannot write the raft log in ".*": .*[Nn]o space left/);
const next = commands(acknowledged.length + 1, acknowledged.length + 1);
await assert.rejects(storage.log.write(batch(next)), {
  code: "disk",
  message: /an earlier write failed/,
});
const sink = await storage.snapshots.create(metaAt(10));
await assert.rejects(sink.write(Buffer.alloc(8 * 1024 * 1024)), {
  code: "disk",
  message: /Not enough disk space in ".*snapshots"/,
});
await sink.abort();
await storage[Symbol.asyncDispose]();

// Free as much space as the data takes, because LevelDB writes new tables before deleting the old
// ones.
await rm(ballast);
const again = await openLevelDbStorage({ platform, directory });
const stored = await again.log.load();
assertEntries(stored.entries.slice(0, acknowledged.length), acknowledged);
assert.deepEqual(stored.hardState, hardState(1, "voted"));
await again.log.write(batch(commands(stored.entries.length + 1, stored.entries.length + 10)));
await again[Symbol.asyncDispose]();
process.stdout.write(`held ${acknowledged.length} entries\n`);
