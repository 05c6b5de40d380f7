import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { transformSync } from "esbuild";
import { ROOT } from "../house/files.ts";

/** Runs `bin/kvorum`, and tells of each part of the program that it read whether V8 refused what was compiled before. */
const RUN = `
require(process.argv[1]);
const { loaded } = require("./dist/load.cjs");
process.on("exit", () => console.log(JSON.stringify([...loaded.values()].map(({ script }) => script.cachedDataRejected ?? "missing"))));
`;

describe("the program that the build has compiled", () => {
  it("is taken as it is, whatever sizes the heap has", () => {
    const { output, refused } = versionWith(["--max-semi-space-size=4", "--max-old-space-size=5000"]);
    assert.match(output, /^Kvorum v/);
    assert.deepEqual(new Set(refused), new Set([false]));
  });

  it("is compiled anew by a Node with other options, and does the same", () => {
    const { output, refused } = versionWith(["--no-opt"]);
    assert.match(output, /^Kvorum v/);
    assert(refused.includes(true));
  });

  it("has `...null` before leading spreads in its code, and in none of its texts", () => {
    const read = (name: string): string => readFileSync(join(ROOT, "dist", name), "latin1");
    const parts = read(".built")
      .split("\n")
      .filter((name) => name.endsWith(".cjs") && read(name).includes("{ ...null,"));
    assert(parts.length > 0);
    // Spaces that are left after this are those of texts.
    assert.deepEqual(
      parts.filter((name) => transformSync(read(name), { minifyWhitespace: true }).code.includes("{ ...null,")),
      [],
    );
  });
});

function versionWith(options: readonly string[]): { readonly output: string; readonly refused: readonly unknown[] } {
  const output = execFileSync(process.execPath, [...options, "-e", RUN, join(ROOT, "bin/kvorum"), "version"], { cwd: ROOT, encoding: "utf8" });
  return { output, refused: JSON.parse(output.trimEnd().split("\n").at(-1) ?? "") };
}
