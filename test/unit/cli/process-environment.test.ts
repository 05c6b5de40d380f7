import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

describe("a hostile process environment [slow]", { timeout: 120_000 }, () => {
  let directory = "";
  before(() => {
    directory = createTempDirectory("surroundings");
  });
  after(() => removeDirectory(directory));

  /**
   * Starts a dev agent from a shell command, in which `AGENT` is a placeholder, and checks that it
   * runs and shuts down cleanly.
   */
  async function assertAgentRuns(
    name: string,
    line: string,
    env: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const [address, markerFile, file] = [
      `${await freeLoopback()}.1`,
      join(directory, `${name}.told`),
      join(directory, `${name}.json`),
    ];
    const watches = [{ type: "nodes", handler: `cat > /dev/null; echo done > ${markerFile}` }];
    writeFileSync(file, JSON.stringify({ bind_addr: address, client_addr: address, watches }));
    const script = line.replace(
      "AGENT",
      `exec ${PROGRAM} agent -dev -log-level=trace -config-file=${file}`,
    );
    const agent = new RunningProgram({
      command: "/bin/sh",
      args: ["-c", script],
      logFile: join(directory, `${name}.log`),
      env,
    });
    await until(
      `a handler has run: ${agent.log()}`,
      () => existsSync(markerFile) || !agent.running,
      60_000,
    ).finally(() => agent.signal("SIGTERM"));
    assert.deepEqual(await agent.exited, { code: 0, signal: null }, agent.log());
    assert.equal(readFileSync(markerFile, "utf8"), "done\n");
  }

  it("an agent keeps running when its log disk is full", () =>
    assertAgentRuns("full", "AGENT > /dev/full 2> /dev/full"));

  it("an agent keeps running when its working directory has been removed", async () => {
    const gone = join(directory, "gone");
    mkdirSync(gone);
    await assertAgentRuns("gone", `cd ${gone}; rmdir ${gone}; AGENT`);
  });

  it("an agent runs scripts in /bin/sh when its user has no login shell", () =>
    assertAgentRuns("nologin", "AGENT", { SHELL: "/usr/sbin/nologin" }));

  it("a command reports an error and fails when it cannot write its output", () => {
    const { status, stderr } = spawnSync("/bin/sh", ["-c", `exec ${PROGRAM} version > /dev/full`], {
      encoding: "utf8",
    });
    assert.deepEqual([status, stderr], [1, "write /dev/stdout: no space left on device\n"]);
  });
});
