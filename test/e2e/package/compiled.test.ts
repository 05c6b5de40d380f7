import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import { COMMANDS } from "../../../src/cli/commands.ts";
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
      runProgram(["--max-semi-space-size=4", "--max-old-space-size=5000"], ["version"]),
      /^rejected: false\nKvorum v/,
    );
  });

  it("is ignored under other V8 flags", () => {
    assert.match(runProgram(["--no-opt"], ["version"]), /^rejected: true\nKvorum v/);
  });
});

describe("the small bundle of the command line", () => {
  for (const name of ["catalog", "info", "kv", "members"]) {
    const entry = COMMANDS[name];
    const subcommands = entry?.kind === "group" ? Object.keys(entry.commands) : [];
    const commands = subcommands.length > 0 ? subcommands.map((one) => [name, one]) : [[name]];
    for (const words of commands) {
      it(`contains "${words.join(" ")}" and has a valid code cache`, () => {
        const output = runProgram([], [...words, "-help"]);
        assert.ok(output.startsWith(`rejected: false\nUsage: kvorum ${words.join(" ")}`), output);
      });
    }
  }
});

function runProgram(flags: readonly string[], args: readonly string[]): string {
  return execFileSync(process.execPath, [...flags, "-e", RUN, join(ROOT, "bin/kvorum"), ...args], {
    cwd: ROOT,
    encoding: "utf8",
  });
}
