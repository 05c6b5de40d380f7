import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, type TestContext } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

/** Shell words that run the executable `./program`, once the shell has set `$KVORUM`. */
export const REFERENCE = "env ./program";
export const RUNNERS = {
  env: '"$KVORUM" env -from=empty -- ./program',
  lock: '"$KVORUM" lock -pass-stdin -shell=false "jobs/$$" ./program',
  template: '"$KVORUM" template -exec=./program -exec-kill-signal=SIGTERM',
} as const;

/** Makes Node report a processor for which Kvorum has no system calls, as it has none on macOS. */
export const WITHOUT_SYSTEM_CALLS = `cat >node <<'END'
#!/bin/sh
exec ${process.execPath} --import='data:text/javascript,Object.defineProperty(process,"arch",{value:"ia32"})' "$@"
END
chmod +x node; export KVORUM_NODE=$PWD/node;`;

let agent: ServerProcess;

/** Runs an agent for the enclosing suite. Returns a function that writes a key. */
export function useAgent(): (key: string, body: string) => Promise<unknown> {
  const directory = createTempDirectory("program-runners");
  const put = (key: string, body: string) => agent.api.request("PUT", `/v1/kv/${key}`, { body });
  before(async () => {
    const address = `${await freeLoopback()}.1`;
    const config = { bootstrap: true };
    agent = new ServerProcess({ program: PROGRAM, name: "a", address, directory, config });
    agent.start();
    await until("a key is written", async () => (await put("empty", "{}")).status === 200);
  });
  after(async () => {
    await agent.kill();
    removeDirectory(directory);
  });
  return put;
}

/** A bash script in its own session and directory, which contains the executable `program`. */
export class Job {
  readonly pid: number;
  readonly #shell: ChildProcess;
  readonly #directory = createTempDirectory("job");

  /** Processes that append their PID to the file `pids` are killed after the test. */
  constructor(t: TestContext, script: string, program: string) {
    writeFileSync(join(this.#directory, "program"), program, { mode: 0o755 });
    const output = openSync(join(this.#directory, "output"), "a");
    const shell = spawn("bash", ["--norc", "-c", script], {
      cwd: this.#directory,
      env: {
        PATH: process.env["PATH"],
        KVORUM: PROGRAM,
        CONSUL_HTTP_ADDR: `${agent.address}:8500`,
      },
      stdio: ["pipe", output, output],
      detached: true,
    });
    closeSync(output);
    this.pid = shell.pid ?? Number.NaN;
    this.#shell = shell;
    t.after(async () => {
      shell.kill("SIGKILL");
      for (const pid of this.listPids().filter(isAlive)) process.kill(pid, "SIGKILL");
      await this.waitForExit();
      removeDirectory(this.#directory);
    });
  }

  /** Returns a file with one character for each byte, or "" if it does not exist. */
  read(name: string): string {
    const path = join(this.#directory, name);
    return existsSync(path) ? readFileSync(path, "latin1") : "";
  }

  listPids(): readonly number[] {
    return this.read("pids").split("\n").slice(0, -1).map(Number);
  }

  type(text: string): void {
    this.#shell.stdin?.write(text);
  }

  /** Returns the exit code, or null if a signal has ended the script. */
  async waitForExit(): Promise<number | null> {
    const shell = this.#shell;
    await until("the job ends", () => (shell.exitCode ?? shell.signalCode) !== null, 20_000);
    return shell.exitCode;
  }

  /** Waits until a line of a file matches. */
  async waitFor(name: string, line: string): Promise<void> {
    const pattern = new RegExp(`^${line}\\r?$`, "m");
    await until(`${name} has the line ${line}`, () => pattern.test(this.read(name)), 30_000).catch(
      (cause) => {
        throw new Error(`${this.read(name)}\nOutput: ${this.read("output")}`, { cause });
      },
    );
  }
}
