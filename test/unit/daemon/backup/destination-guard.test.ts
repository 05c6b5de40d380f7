import assert from "node:assert/strict";
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import {
  BackupScheduler,
  DestinationGuard,
  initializeDestination,
} from "../../../../src/daemon/backup/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { createStore } from "./backed-up-store.ts";
import { createMemoryBackups, formatName } from "./memory-backups.ts";

/** Creates a store with one snapshot, which another server has seen as a follower. */
async function createSite(t: TestContext) {
  const dataDir = createTempDirectory("guard");
  t.after(() => removeDirectory(dataDir));
  const directory = join(dataDir, "share");
  const store = await createStore(t, directory);
  /** Restarts the other server, runs one check, and returns the codes of its problems. */
  const restart = async (role: "leader" | "follower", { destination } = store) => {
    const options = {
      ...store,
      destination,
      dataDir,
      failures: new Map(),
      isLeader: () => role === "leader",
    };
    await new BackupScheduler(options, new DestinationGuard(options)).saveIfDue(t.signal);
    return [...options.failures.values()].map(({ Code }) => Code);
  };
  await store.check();
  await restart("follower");
  return { store, directory, restart };
}

describe("the guard of a backup destination", () => {
  it("stops a restarted server that leads for the first time, until the share is back", async (t) => {
    const { directory, restart } = await createSite(t);
    renameSync(directory, `${directory}.away`);
    await assert.rejects(restart("leader"), /neither backups nor a marker/);
    assert.equal(existsSync(directory), false);
    renameSync(`${directory}.away`, directory);
    assert.deepEqual(await restart("leader"), []);
  });

  it("stops the continuous backup before its next log object", async (t) => {
    const { store, directory } = await createSite(t);
    await store.lead("a");
    for (const name of readdirSync(directory)) rmSync(join(directory, name));
    store.write("b");
    await until("a problem", () => store.listFaults().length > 0);
    assert.deepEqual(readdirSync(directory), []);
  });

  it("reports lost snapshots across restarts until the operator accepts the loss", async (t) => {
    const { store, restart } = await createSite(t);
    for (const path of store.list("snap")) rmSync(path);
    assert.deepEqual(await restart("follower"), []);
    assert.deepEqual(await restart("leader"), ["backup-lost"]);
    assert.equal(store.list("snap").length, 1);
    assert.deepEqual(await restart("leader"), ["backup-lost"]);
    await initializeDestination(store.destination, "dc1", "new");
    assert.deepEqual(await restart("leader"), []);
  });

  it("accepts an empty directory that was initialized through another server", async (t) => {
    const { store, directory, restart } = await createSite(t);
    rmSync(directory, { recursive: true });
    await initializeDestination(store.destination, "dc1", "new");
    assert.deepEqual(await restart("leader"), []);
  });

  it("accepts expired snapshots and a changed location", async (t) => {
    const { store, restart } = await createSite(t);
    for (let hour = 0; hour < 2; hour++) await store.passInterval();
    assert.deepEqual(await restart("leader"), []);
    assert.deepEqual(await restart("leader", await createStore(t)), []);
  });

  for (const [replacement, index, savedAt, isLost] of [
    ["an older one", 4, 4, true],
    ["one of the same index with an earlier date", 5, 4, false],
  ] as const)
    it(`reports ${isLost ? "a" : "no"} loss if the newest snapshot is replaced by ${replacement}`, async () => {
      const { objects, options, list } = createMemoryBackups();
      await initializeDestination(options.destination, "dc1", "id");
      const guard = new DestinationGuard(options);
      for (const name of [formatName("snap", 5), formatName("snap", index, { savedAt })]) {
        objects.set(name, Buffer.alloc(0));
        await guard.checkSnapshots(await guard.requireMounted(), await list());
        objects.delete(name);
      }
      assert.equal(options.failures.size > 0, isLost);
      assert.equal(await guard.requireMounted(), "id");
    });

  it("continues without a warning if only the marker has expired", async (t) => {
    const { store, directory, restart } = await createSite(t);
    await store.lead("a");
    const marker = join(directory, ".kvorum-dc1.marker");
    rmSync(marker);
    assert.deepEqual(await restart("leader"), []);
    assert.ok(existsSync(marker));
    store.write("b");
    await store.untilSaved();
    assert.equal(await store.build(), "ab");
  });

  it("reports a loss, and continues, if only logs remain", async (t) => {
    const { store, directory, restart } = await createSite(t);
    await store.serveTerm("a");
    for (const path of [...store.list("snap"), join(directory, ".kvorum-dc1.marker")]) rmSync(path);
    assert.deepEqual(await restart("leader"), ["backup-lost"]);
    assert.equal(await store.build(), "a");
  });

  it("reports an emptied bucket, and needs no marker there", async () => {
    const { objects, options, list } = createMemoryBackups(2, false);
    const guard = new DestinationGuard(options);
    objects.set(formatName("snap", 5), Buffer.alloc(0));
    await guard.checkSnapshots(await guard.requireMounted(), await list());
    assert.equal(objects.size, 1);
    objects.clear();
    await guard.checkSnapshots(await guard.requireMounted(), await list());
    assert.equal(options.failures.get("lost")?.Code, "backup-lost");
  });

  it("writes nothing to a directory without backups until it has a marker", async () => {
    const { objects, options } = createMemoryBackups();
    const guard = new DestinationGuard(options);
    await assert.rejects(guard.requireMounted(), /backup init --directory/);
    assert.equal(objects.size, 0);
    objects.set(".kvorum-dc1.marker", Buffer.alloc(0));
    assert.equal(await guard.requireMounted(), "s1");
  });

  it("marks the directory of a new cluster only once", async () => {
    const { objects, options } = createMemoryBackups();
    const guard = new DestinationGuard({ ...options, isNewCluster: true });
    await guard.requireMounted();
    objects.clear();
    await assert.rejects(guard.requireMounted(), /neither backups nor a marker/);
  });
});
