import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { getProgramFamily, PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { readAllKeys, Writers } from "./writers.ts";

const isKvorum = getProgramFamily(PROGRAM) === "kvorum";

describe("a full disk", { timeout: 400_000 }, () => {
  it("rejects writes, keeps acknowledged ones and recovers once space is freed", async (t) => {
    using disk = mountSmallDisk(48);
    if (disk === undefined) return cannotRun(t, "root, for a small file system (disk full)");
    await using cluster = await Cluster.form({ servers: 1, directory: join(disk.path, "c") });
    const server = await cluster.leader();
    const acked = new Map<string, string>();
    await write(server, acked, 200);
    const ballast = join(disk.path, "ballast");
    fill(ballast);
    const failed = await writeUntilRejected(server, acked);
    assert(failed, "a write is rejected when the disk is full");
    rmSync(ballast);
    await until(
      "writes succeed again",
      async () => {
        // It is also acceptable for the server to exit with a clear error.
        if (!server.running) server.start();
        return (await server.api.request("PUT", "/v1/kv/room", { body: "again" })).status === 200;
      },
      90_000,
      250,
    );
    await assertWritesPresent(server, acked);
    await server.kill();
    server.start();
    await cluster.leader();
    await assertWritesPresent(server, acked);
  });

  it("is never caused by data: the server refuses writes, and frees the space of deletions", async (t) => {
    if (!isKvorum) return t.diagnostic("skipped: only Kvorum reserves space for its log");
    using disk = mountSmallDisk(96);
    if (disk === undefined) return cannotRun(t, "root, for a small file system (disk full)");
    await using cluster = await Cluster.form({ servers: 1, directory: join(disk.path, "c") });
    const server = await cluster.leader();
    const body = "v".repeat(256 * 1024);
    let stored = 0;
    // Early refusals end when the log has been compacted, so continue well beyond the first.
    for (let refusals = 0; refusals < 200; ) {
      const { status } = await server.api.request("PUT", `/v1/kv/big/${stored}`, { body });
      assert(status === 200 || status === 507, `status ${status}\n${server.logTail()}`);
      if (status === 200) stored++;
      else refusals++;
    }
    assert(stored * body.length > 16 * 2 ** 20, `only ${stored} values were stored`);

    assert.equal((await server.api.request("DELETE", "/v1/kv/big/?recurse")).status, 200);

    await until(
      "the space is freed",
      () => {
        const { blocks, bfree, bsize } = statfsSync(disk.path);
        return (blocks - bfree) * bsize < 12 * 2 ** 20;
      },
      60_000,
    );
    assert.equal((await server.api.request("PUT", "/v1/kv/big/0", { body })).status, 200);
  });

  it("does not affect the cluster when only one of three servers runs out of space", async (t) => {
    using disk = mountSmallDisk(96);
    if (disk === undefined) return cannotRun(t, "root, for a small file system (disk full)");
    await using cluster = await Cluster.form({
      servers: 3,
      directory: join(disk.path, "c"),
      disks: [undefined, createTempDirectory("a"), createTempDirectory("b")],
    });
    await using writers = new Writers(cluster, 4);
    await writers.progress(100);
    const ballast = join(disk.path, "ballast");
    fill(ballast);
    await writers.progress(500);
    rmSync(ballast);
    await until(
      "all servers are voters again",
      async () => {
        // The server with the full disk may exit with an error at any time.
        for (const server of cluster.servers) if (!server.running) server.start();
        await cluster.waitForVoters(2_000);
        return true;
      },
      90_000,
    );
    await writers.stop();
    await writers.check();
  });
});

describe("a damaged data directory", { timeout: 400_000 }, () => {
  it("is repaired without losing acknowledged writes when the last record is torn", async (t) => {
    if (!isKvorum) return t.diagnostic("skipped: only applies to Kvorum's data files");
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    const acked = new Map<string, string>();
    await write(server, acked, 300);
    await server.kill();
    const log = findNewestLog(server);
    // simulates a write torn by a power failure
    appendFileSync(log, readFileSync(log).subarray(-40, -3));
    server.start();
    await cluster.leader();
    await assertWritesPresent(server, acked);
  });

  it("fails startup with the file name and a remedy when synced data is truncated", async (t) => {
    if (!isKvorum) return t.diagnostic("skipped: only applies to Kvorum's data files");
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    await write(server, new Map(), 300);
    await server.kill();
    const log = findNewestLog(server);
    truncateSync(log, statSync(log).size - 2_000);
    await assertStartFails(server);
  });

  it("fails startup with the file name and a remedy when the log is corrupt in the middle", async (t) => {
    if (!isKvorum) return t.diagnostic("skipped: only applies to Kvorum's data files");
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    await write(server, new Map(), 300);
    await server.kill();
    const log = findNewestLog(server);
    const bytes = readFileSync(log);
    const at = bytes.length >> 1;
    writeFileSync(
      log,
      Buffer.concat([
        bytes.subarray(0, at),
        Buffer.from([(bytes[at] ?? 0) ^ 0x40]),
        bytes.subarray(at + 1),
      ]),
    );
    await assertStartFails(server);
  });

  it("is refilled by the leader when synced data is truncated on one of three servers", async (t) => {
    if (!isKvorum) return t.diagnostic("skipped: only applies to Kvorum's data files");
    await using cluster = await Cluster.form({ servers: 3 });
    await using writers = new Writers(cluster, 4);
    await writers.progress(200);
    const [follower] = await cluster.followers();
    assert(follower !== undefined);
    await follower.kill();
    const log = findNewestLog(follower);
    truncateSync(log, statSync(log).size >> 1);
    follower.start();
    await until("the damaged files are set aside", () =>
      existsSync(join(follower.dataDirectory, "raft", "damaged")),
    );
    await cluster.waitForVoters();
    await writers.stop();
    await writers.check();
  });
});

/** Writes keys sequentially and records the acknowledged ones. */
async function write(
  server: ServerProcess,
  acked: Map<string, string>,
  count: number,
): Promise<void> {
  for (let n = 0; n < count; n++) {
    const key = `held/${acked.size}`;
    const value = `${n} ${"y".repeat(100)}`;
    if (await server.api.put(key, value)) acked.set(key, value);
  }
}

async function writeUntilRejected(
  server: ServerProcess,
  acked: Map<string, string>,
): Promise<boolean> {
  for (let n = 0; n < 3_000; n++) {
    const key = `full/${n}`;
    const value = "z".repeat(5_000);
    const response = await server.api
      .request("PUT", `/v1/kv/${key}`, { body: value, timeoutMs: 20_000 })
      .catch(() => undefined);
    if (response?.status !== 200) return true;
    acked.set(key, value);
  }
  return false;
}

async function assertWritesPresent(
  server: ServerProcess,
  acked: ReadonlyMap<string, string>,
): Promise<void> {
  const held = await readAllKeys(server, "consistent");
  assert.deepEqual(
    [...acked].filter(([key, value]) => held.get(key) !== value).map(([key]) => key),
    [],
    "acknowledged writes were lost",
  );
}

/** Asserts that the server fails to start and logs the affected file and a remedy. */
async function assertStartFails(server: ServerProcess): Promise<void> {
  server.start();
  await until("the server exits", () => !server.running);
  const { code } = await server.process.exited;
  const log = server.logTail();
  assert(code !== null && code !== 0, `expected a non-zero exit code, got ${code}\n${log}`);
  assert.match(log, /Cannot use ".*raft.*"/);
  assert.match(log, /kvorum recover/);
}

/** Returns the path of the newest write-ahead log file. */
function findNewestLog(server: ServerProcess): string {
  const directory = join(server.dataDirectory, "raft", "log");
  const logs = readdirSync(directory).filter((name) => name.endsWith(".log"));
  const [newest] = logs.sort((a, b) => (a < b ? 1 : -1));
  assert(newest !== undefined, `a log in ${directory}`);
  return join(directory, newest);
}

/** Mounts a tmpfs of the given size. Returns `undefined` if this process may not mount. */
function mountSmallDisk(megabytes: number): ({ readonly path: string } & Disposable) | undefined {
  const path = createTempDirectory("disk");
  if (
    spawnSync("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "kvorum-test", path]).status !==
    0
  )
    return undefined;
  const end = (): void => {
    spawnSync("umount", ["--lazy", path]);
    removeDirectory(path);
  };
  process.once("exit", end);
  return {
    path,
    [Symbol.dispose]: () => {
      process.off("exit", end);
      execFileSync("umount", ["--lazy", path]);
      removeDirectory(path);
    },
  };
}

/** Fills the file system completely. */
function fill(path: string): void {
  const file = openSync(path, "w");
  const block = Buffer.alloc(64 * 1024, 1);
  try {
    for (let size = block.length; size >= 1; size >>= 2) {
      try {
        for (;;) if (writeSync(file, block, 0, size) < size) break;
      } catch {
        // No space for this block size; a smaller block may still fit.
      }
    }
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
