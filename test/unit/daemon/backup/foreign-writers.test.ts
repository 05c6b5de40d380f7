import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ForeignWriterDetector } from "../../../../src/daemon/backup/foreign-writers.ts";
import { initializeDestination } from "../../../../src/daemon/backup/index.ts";
import { listEpoch } from "../../../../src/daemon/backup/objects.ts";
import { EPOCH } from "./commands.ts";
import { createMemoryBackups, formatName } from "./memory-backups.ts";

const OTHER = "f".repeat(12);
const NOW = 100;

function createSite() {
  const { objects, clock, options } = createMemoryBackups();
  clock.advanceTo(NOW);
  /** Returns a function that runs a check, and reports whether it found a problem. */
  const startServer = (isLeader = true) => {
    const detector = new ForeignWriterDetector({ ...options, isLeader: () => isLeader });
    return async (epoch = EPOCH) => {
      await detector.check(await listEpoch(options, epoch));
      return options.failures.size > 0;
    };
  };
  const save = (savedAt: number, datacenter = "dc1") => {
    const name = formatName("log", savedAt, { epoch: OTHER, datacenter });
    objects.set(name, Buffer.alloc(0));
    return name;
  };
  return { objects, destination: options.destination, startServer, save };
}

describe("the backups of another epoch", () => {
  it("are reported by every leader after they have grown, until they are removed", async () => {
    const { objects, startServer, save } = createSite();
    const check = startServer();
    await check();
    const name = save(NOW + 1);
    assert.deepEqual([await check(), await startServer()()], [true, true]);
    objects.delete(name);
    assert.equal(await check(), false);
  });

  it("can be accepted, until they grow again", async () => {
    const { destination, startServer, save } = createSite();
    const check = startServer();
    await check();
    for (const savedAt of [NOW + 1, NOW + 3]) {
      save(savedAt);
      assert.equal(await check(), true);
      save(savedAt + 1);
      await initializeDestination(destination, "dc1", "id");
      assert.equal(await check(), false);
    }
  });

  it("are no problem if they were there before, even with a future date", async () => {
    const { startServer, save } = createSite();
    save(NOW + 1);
    const check = startServer();
    assert.deepEqual([await check(), await check()], [false, false]);
  });

  it("are no problem if they are old copies, or of another datacenter", async () => {
    const { startServer, save } = createSite();
    const check = startServer();
    await check();
    save(NOW - 1);
    save(NOW + 1, "dc2");
    assert.equal(await check(), false);
  });

  it("are no problem if they are the last uploads before a restore", async () => {
    const { startServer, save } = createSite();
    const check = startServer();
    await check(OTHER);
    await check();
    save(NOW + 1);
    assert.equal(await check(), false);
  });

  it("are not judged by a follower", async () => {
    const { objects, startServer, save } = createSite();
    const check = startServer(false);
    await check();
    save(NOW + 1);
    assert.deepEqual([await check(), objects.size], [false, 1]);
  });
});
