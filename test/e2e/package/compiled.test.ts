import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { COMMANDS } from "../../../src/cli/commands.ts";
import { ROOT } from "../../architecture/files.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";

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

/** Opens the agent's bundle, deletes it, and then imports all chunks. */
const LOAD_CHUNKS = `
const name = process.argv[1];
let accepted = 0;
const { importChunk, count } = require("./load-chunks.cjs").openChunks(name, (id, script) => {
  if (script.cachedDataRejected === false) accepted += 1;
});
const cache = require("./load.cjs").getCachePath(name);
for (const file of [name, cache, "aws-sdk.cjs"]) require("node:fs").rmSync(file);
Promise.all(Array.from({ length: count }, (_, id) => importChunk(id))).then(() =>
  console.log(JSON.stringify({ count, accepted })),
);
`;

describe("the code cache of the command line", () => {
  it("is accepted with any heap size", () => {
    assert.match(
      runProgram(["--max-semi-space-size=4", "--max-old-space-size=5000"], ["version"]),
      /^rejected: false\nKvorum v/,
    );
  });

  it("is not offered to another release of Node with the same V8 version", () => {
    const setUp = 'Object.defineProperty(process, "version", { value: "v24.999.0" });';
    assert.match(runProgram([], ["version"], setUp), /^rejected: undefined\nKvorum v/);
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

function runProgram(flags: readonly string[], args: readonly string[], setUp = ""): string {
  const program = join(ROOT, "bin/kvorum");
  return execFileSync(process.execPath, [...flags, "-e", setUp + RUN, program, ...args], {
    cwd: ROOT,
    encoding: "utf8",
  });
}

describe("the bundle of the agent", () => {
  it("loads every chunk from a valid code cache, even after its files have been deleted", () => {
    const directory = createTempDirectory("chunks");
    try {
      const built = readFileSync(join(ROOT, "dist/.built"), "utf8").split("\n");
      const others = ["load.cjs", "aws-sdk.cjs"];
      const files = built.filter((name) => name.includes("chunks") || others.includes(name));
      for (const name of files) copyFileSync(join(ROOT, "dist", name), join(directory, name));
      const bundle = files.find((name) => name.endsWith(".chunks")) ?? "";
      const output = execFileSync(process.execPath, ["-e", LOAD_CHUNKS, bundle], {
        cwd: directory,
        env: { ...process.env, NODE_PATH: join(ROOT, "node_modules") },
        encoding: "utf8",
      });
      const { count, accepted } = JSON.parse(output);
      assert.ok(count > 1);
      assert.equal(accepted, count);
    } finally {
      removeDirectory(directory);
    }
  });
});
