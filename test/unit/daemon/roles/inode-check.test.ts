import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { startInodeCheck } from "../../../../src/daemon/roles/jobs/inode-check.ts";
import { JobSupervisor, type Platform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

describe("the inode check", () => {
  it("reports disk-low only while few of a fixed number of inodes are free", async () => {
    const clock = new ManualClock();
    const jobs = new JobSupervisor(clock);
    let inodes: { total: number; free: number } | undefined;
    const space = async () => ({ device: 1, capacityBytes: 2 ** 30, freeBytes: 2 ** 29, inodes });
    await using scope = new Scope();
    startInodeCheck({ clock, jobs, files: { space } } as unknown as Platform, "/data", scope);
    for (const [current, problems] of [
      [undefined, []],
      [{ total: 1_000_000, free: 999 }, ["disk-low"]],
      [{ total: 1_000_000, free: 1_000 }, []],
      [{ total: 800, free: 0 }, ["disk-low"]],
      [{ total: 800, free: 100 }, []],
    ] as const) {
      inodes = current;
      clock.advanceTo(clock.now() + 10_000);
      await setImmediate();
      assert.deepEqual(
        jobs.listOverdue().map(({ problem }) => problem),
        problems,
      );
    }
  });
});
