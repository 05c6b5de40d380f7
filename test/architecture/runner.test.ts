import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, it } from "node:test";
import { formatDuration, parseLoggedDurations } from "../../scripts/test/durations.ts";
import { hasRoomFor, runPool } from "../../scripts/test/pool.ts";
import { ROOT } from "./files.ts";

describe("the test runner", () => {
  const [light, heavy, unknown] = [{ name: "light" }, { name: "heavy" }, { name: "unknown" }];
  const durations = new Map([
    ["light", { wallSeconds: 10, cpuSeconds: 1 }],
    ["heavy", { wallSeconds: 200, cpuSeconds: 180 }],
  ]);
  const options = { cores: 2, minJobs: 2, maxJobs: 4, durations };

  it("starts every job once, the longest first", async () => {
    const started: object[] = [];
    await runPool([light, unknown, heavy], options, async (job) => void started.push(job));
    assert.deepEqual(started, [heavy, unknown, light]);
  });

  it("adds a job only if the current load, the recorded load and the limit allow it", () => {
    assert.equal(hasRoomFor([heavy, heavy, light], 1, options), true);
    assert.equal(hasRoomFor([heavy, heavy, light], 1.9, options), false);
    assert.equal(hasRoomFor([heavy, heavy, heavy], 0, options), false);
    assert.equal(hasRoomFor(Array(5).fill(light), 0, options), false);
  });

  it("records the durations of passed jobs only", () => {
    const duration = { wallSeconds: 12.5, cpuSeconds: 3 };
    const details = `(4 tests, ${formatDuration(duration)})`;
    const log = `12:00:00Z ok   [1/2] a@node20 ${details}\r\nFAIL [2/2] b ${details}\n`;
    assert.deepEqual([...parseLoggedDurations(log)], [["a@node20", duration]]);
  });

  it("runs the slow tests that a filter matches [slow]", () => {
    const args = ["--import=tsx", "scripts/test.ts", "stale-build", "--name", "keeps a build"];
    const env = { ...process.env, KVORUM_TEST_COUNTS: undefined };
    const { stdout } = spawnSync(process.execPath, args, { cwd: ROOT, env, encoding: "utf8" });
    assert.match(stdout, /^unit: 1 passed, 0 failed, 0 skipped$/m);
  });

  for (const [filter, hint] of [
    ["no-such-file", /No file in test\/ has all of these in its path: no-such-file/],
    ["package/laptop", /laptop.test.ts\n.*npm run test:e2e -- package\/laptop/],
    ["architecture/passes --e2e", /passes.test.ts\n.*npm test -- architecture\/passes/],
    ["architecture/passes --name no-such-title", /No title matches .* in:\n.*passes.test.ts/],
  ] as const)
    it(`fails and says where the tests are if "${filter}" runs none [slow]`, () => {
      const args = ["--import=tsx", "scripts/test.ts", ...filter.split(" ")];
      const { status, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: "utf8" });
      assert.match(stderr, hint);
      assert.equal(status, 2);
    });
});
