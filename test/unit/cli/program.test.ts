import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";

describe("bin/kvorum", () => {
  const directory = createTempDirectory("program");
  after(() => removeDirectory(directory));
  const getOutput = (command: string, args: readonly string[]): string =>
    execFileSync(command, args, { encoding: "utf8", timeout: 60_000 });

  it("runs directly, through a symlink, and as an argument to Node [slow]", () => {
    const link = join(directory, "consul with a blank");
    symlinkSync(PROGRAM, link);
    const expected = getOutput(PROGRAM, ["version"]);
    assert.match(expected, /^Kvorum v/);
    assert.equal(getOutput(link, ["version"]), expected);
    assert.equal(getOutput(process.execPath, [PROGRAM, "version"]), expected);
  });

  it("passes its arguments through unchanged [slow]", () => {
    assert.throws(
      () =>
        execFileSync(PROGRAM, ["no such $command *"], {
          encoding: "utf8",
          timeout: 60_000,
          stdio: "pipe",
        }),
      (error: { readonly status: number }) => error.status === 127,
    );
  });
});
