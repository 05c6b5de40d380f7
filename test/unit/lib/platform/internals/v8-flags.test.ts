import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import {
  CLIENT_GARBAGE_COLLECTOR_FLAGS,
  GARBAGE_COLLECTOR_FLAGS,
} from "../../../../../src/lib/platform/internals/garbage-collector.ts";
import { ROOT } from "../../../../architecture/files.ts";

/** Runs `script` in a new process, and returns the hash of V8's version and flags afterwards. */
function hashFlags(script: string, options: readonly string[] = []): string {
  const args = [...options, "-p", `${script}; v8.cachedDataVersionTag()`];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env: {} });
  // V8 reports an unknown flag on standard error, and continues.
  assert.equal(stderr, "");
  return stdout;
}

describe("V8", () => {
  it("accepts the garbage collector's flags at run time", () => {
    const flags = [...GARBAGE_COLLECTOR_FLAGS, ...CLIENT_GARBAGE_COLLECTOR_FLAGS];
    const script = `v8.setFlagsFromString("${flags.join(" ")}")`;
    assert.match(hashFlags(script), /^\d+\n$/);
  });

  it("accepts the default code cache after the launcher's heap flags are reset [slow]", () => {
    const options = ["--max-semi-space-size=4", "--max-old-space-size=5000", "--v8-pool-size=0"];
    const reset = join(ROOT, "src/lib/platform/internals/reset-heap-flags.cjs");
    const defaultHash = hashFlags("");
    assert.equal(hashFlags(`require(${JSON.stringify(reset)})`, options), defaultHash);
  });
});
