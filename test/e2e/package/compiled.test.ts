import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import { ROOT } from "../../architecture/files.ts";

/** Runs `bin/kvorum`, and prints whether V8 rejected the code cache. */
const RUN = `
const loader = require("./dist/load.cjs");
const { load } = loader;
loader.load = (name) => {
  const bundle = load(name);
  console.log("rejected:", bundle.script.cachedDataRejected);
  return bundle;
};
require(process.argv[1]);
`;

describe("the code cache of the command line", () => {
  it("is accepted with any heap size", () => {
    assert.match(
      runVersion(["--max-semi-space-size=4", "--max-old-space-size=5000"]),
      /^rejected: false\nKvorum v/,
    );
  });

  it("is ignored under other V8 flags", () => {
    assert.match(runVersion(["--no-opt"]), /^rejected: true\nKvorum v/);
  });
});

function runVersion(flags: readonly string[]): string {
  return execFileSync(
    process.execPath,
    [...flags, "-e", RUN, join(ROOT, "bin/kvorum"), "version"],
    { cwd: ROOT, encoding: "utf8" },
  );
}
