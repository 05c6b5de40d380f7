import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Job } from "../../scripts/test/jobs.ts";
import { formatRerunCommand } from "../../scripts/test/rerun.ts";

describe("the command that repeats a failure", () => {
  const files = ["test/unit/server/state/kv.test.ts", "test/unit/server/overview.test.ts"];
  const job: Job = { name: "test/unit/server-2-slow", suite: "all", isBundled: true, files };

  it("selects a bundled test by its directory and its literal title", () => {
    assert.equal(
      formatRerunCommand(job, "elects a leader [slow]"),
      String.raw`npm test -- test/unit/server --name 'elects a leader \[slow\]'`,
    );
  });

  it("selects the whole directory after a crash", () => {
    assert.equal(formatRerunCommand(job, job.name), "npm test -- test/unit/server");
  });

  it("selects the whole file of an end-to-end test", () => {
    const file = "test/e2e/cluster/restart.test.ts";
    const command = formatRerunCommand({ ...job, isBundled: false, files: [file] }, "restarts");
    assert.equal(command, `npm run test:e2e -- ${file}`);
  });
});
