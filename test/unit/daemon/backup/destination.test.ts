import assert from "node:assert/strict";
import { statfsSync } from "node:fs";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { openDestination } from "../../../../src/daemon/backup/index.ts";
import {
  DESTINATION_TIMEOUT_MS,
  MAX_DIRECTORY_OPERATIONS,
} from "../../../../src/daemon/backup/limits.ts";
import { parseBackupLocation } from "../../../../src/daemon/config/index.ts";
import { getBlockBytes, LocalFileSystem } from "../../../../src/lib/platform/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { cannotRun, IS_LINUX } from "../../../support/missing.ts";

/** Returns a platform whose calls to `size` hang until the test resolves them. */
function createHungPlatform() {
  const calls: ((size: undefined) => void)[] = [];
  const files = new LocalFileSystem();
  files.size = () => new Promise((resolve) => calls.push(resolve));
  return { platform: { files, clock: new ManualClock() }, calls };
}

describe("a backup directory", () => {
  it("times out while it hangs, and blocks a bounded number of threads", async () => {
    const { platform, calls } = createHungPlatform();
    const list = async () => (await openDestination("/share", { platform })).list();
    for (let attempt = 1; attempt <= 5; attempt++) {
      const rejected = assert.rejects(list(), { code: "timeout" });
      await setImmediate();
      platform.clock.advanceTo(attempt * DESTINATION_TIMEOUT_MS);
      await rejected;
    }
    assert.equal(calls.length, MAX_DIRECTORY_OPERATIONS);
    platform.files.size = async () => undefined;
    for (const resolve of calls) resolve(undefined);
    await assert.rejects(list(), { code: "not-found" });
  });

  it("abandons a hung operation when it is canceled", async () => {
    const { platform } = createHungPlatform();
    const controller = new AbortController();
    const destination = await openDestination("/share", { platform, signal: controller.signal });
    const put = destination.put("name", []);
    controller.abort();
    await assert.rejects(put, { name: "CancelledError" });
  });

  it("is measured in fragments if Node reports their size", () => {
    assert.equal(getBlockBytes({ type: 0, bsize: 1_048_576, frsize: 4096 }, "/"), 4096);
    assert.equal(getBlockBytes({ type: 0, bsize: 512 }, "/"), 512);
  });

  it("is measured in fragments if Node reports only a large transfer size", (t) => {
    if (!IS_LINUX) return cannotRun(t, "Linux");
    const stats = { type: 0, bsize: 1_048_576 };
    assert.equal(getBlockBytes(stats, "/proc"), statfsSync("/proc").bsize);
    assert.equal(getBlockBytes(stats, "/proc/missing"), stats.bsize);
  });
});

describe("a backup location", () => {
  it("is the same with redundant slashes", () => {
    for (const text of ["s3://b/x/y", "S3://b//x/y/", " s3://b/x/y\n"])
      assert.deepEqual(parseBackupLocation(text), { kind: "s3", bucket: "b", prefix: "x/y/" });
    assert.deepEqual(parseBackupLocation("/mnt//a/"), { kind: "directory", path: "/mnt/a" });
  });

  it("is invalid if it is any other URL", () => {
    for (const text of [
      "gs://b",
      "s3:host/b",
      "s3://",
      "s3://key:secret@b",
      "s3://host:9000/b",
      "s3://b/x?region=y",
    ])
      assert.equal(parseBackupLocation(text), undefined, text);
  });
});
