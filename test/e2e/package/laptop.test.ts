// Runs a newcomer's first commands on the imitation of a Mac in laptop/enter.sh.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { createTempDirectory, RunningProgram } from "../../support/processes.ts";
import { CHECKOUT, prepareHome } from "./laptop/home.ts";

const MISSING =
  findMissingNetworkRequirement() ??
  ["busybox", "curl", "dig", "ps"].find((name) => !existsSync(`/usr/bin/${name}`));

describe("a new checkout on a laptop", () => {
  const home = createTempDirectory("laptop");

  /** Runs a shell command in the checkout, checks its exit code, and returns its output. */
  async function run(command: string, expectedCode = 0): Promise<string> {
    if (!existsSync(join(home, CHECKOUT))) prepareHome(home);
    const program = new RunningProgram({
      command: join(import.meta.dirname, "laptop/enter.sh"),
      args: [home, "sh", "-ec", command],
      logFile: join(createTempDirectory("laptop-log"), "output"),
    });
    assert.equal((await program.exited).code, expectedCode, program.log());
    return program.log();
  }

  it("points to WSL on Windows, and packs the client without an npm executable", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    const windows = "export KVORUM_TEST_PLATFORM=win32";
    for (const command of ["start", "test", "run cluster", "run build", "pack"])
      assert.match(await run(`${windows}; npm ${command}`, 1), /run Kvorum in WSL/);
    const withoutNpm = "mkdir ~/bin; ln -s /bin/node /bin/sh ~/bin; PATH=~/bin";
    const packed = await run(`${windows}; ${withoutNpm}; /bin/npm run pack:client -- ~`);
    assert.match(packed, /Jo Doe\/kvorum-client-.*\.tgz$/m);
  });

  it("runs the README's agent and cluster, and recognizes its own processes", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    assert.match(await run("node --import tsx test/e2e/package/laptop/journey.ts"), /\bpass [1-9]/);
  });

  it("passes npm test, which names the tests that need Linux", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    // Only two jobs, because other end-to-end tests share the machine.
    const output = await run("npm test -- --jobs 2");
    assert.match(output, /^SKIPPED \d+: needs all addresses of 127.*\n {2}\S/m);
    t.diagnostic(output.slice(output.indexOf("SKIPPED")));
  });
});
