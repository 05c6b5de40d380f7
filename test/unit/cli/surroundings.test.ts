import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { RunningProgram, removeFolder, scratchFolder } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

describe("an agent goes on", { timeout: 120_000 }, () => {
  let folder = "";
  before(() => {
    folder = scratchFolder("surroundings");
  });
  after(() => removeFolder(folder));

  /** Starts a dev agent by a line of shell script, where `AGENT` stands for it, and sees that it works and ends in good order. */
  async function works(name: string, line: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
    const [address, told, file] = [`${await freeLoopback()}.1`, join(folder, `${name}.told`), join(folder, `${name}.json`)];
    const watches = [{ type: "nodes", handler: `cat > /dev/null; echo done > ${told}` }];
    writeFileSync(file, JSON.stringify({ bind_addr: address, client_addr: address, watches }));
    const script = line.replace("AGENT", `exec ${PROGRAM} agent -dev -log-level=trace -config-file=${file}`);
    const agent = new RunningProgram({ command: "/bin/sh", args: ["-c", script], logFile: join(folder, `${name}.log`), env });
    await until(`a handler has run: ${agent.log()}`, () => existsSync(told) || !agent.running, 60_000);
    agent.signal("SIGTERM");
    assert.deepEqual(await agent.exited, { code: 0, signal: null }, agent.log());
    assert.equal(readFileSync(told, "utf8"), "done\n");
  }

  it("when the disk that its log goes to is full", () => works("full", "AGENT > /dev/full 2> /dev/full"));

  it("when the folder that it was started in has been removed", async () => {
    const gone = join(folder, "gone");
    mkdirSync(gone);
    await works("gone", `cd ${gone}; rmdir ${gone}; AGENT`);
  });

  it("when nobody can log in as its user: scripts run in /bin/sh", () => works("nologin", "AGENT", { SHELL: "/usr/sbin/nologin" }));

  it("but a command whose output is lost says so and fails", () => {
    const { status, stderr } = spawnSync("/bin/sh", ["-c", `exec ${PROGRAM} version > /dev/full`], { encoding: "utf8" });
    assert.deepEqual([status, stderr], [1, "write /dev/stdout: no space left on device\n"]);
  });
});
