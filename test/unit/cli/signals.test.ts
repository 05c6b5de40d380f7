import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import {
  createTempDirectory,
  isAlive,
  RunningProgram,
  removeDirectory,
} from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

describe("signals [slow]", { timeout: 120_000 }, () => {
  const directory = createTempDirectory("signals-of-commands");
  let agent: ServerProcess;

  before(async () => {
    agent = new ServerProcess({
      program: PROGRAM,
      name: "a",
      address: `${await freeLoopback()}.1`,
      directory,
      config: { bootstrap: true },
    });
    agent.start();
    await until(
      "there is a leader",
      async () => (await agent.api.request("GET", "/v1/status/leader")).body.length > 2,
    );
  });
  after(async () => {
    await agent.kill();
    removeDirectory(directory);
  });

  it("SIGUSR1 prints an agent's metrics and does not open the debugger", async () => {
    // Retry, because a metrics dump covers only the current interval, which may have no samples
    // yet.
    const sample = /^\[.* UTC\]\[S\] 'consul\.[\w.]+': Count: \d+/m;
    const gauge =
      /^\[[-0-9]+ [:0-9]+ \+0000 UTC\]\[G\] 'consul\.[^']*runtime\.alloc_bytes': \d+\.\d{3}$/m;
    const hasPrintedMetrics = (): boolean => {
      agent.process.signal("SIGUSR1");
      return [sample, gauge].every((pattern) => pattern.test(agent.process.log()));
    };
    await until("metrics are printed", hasPrintedMetrics, 90_000, 500);
    assert.doesNotMatch(agent.process.log(), /Debugger/);
  });

  it("an agent survives the signals that Go programs ignore", async () => {
    for (const signal of [
      "SIGUSR2",
      "SIGALRM",
      "SIGVTALRM",
      "SIGPROF",
      "SIGIO",
      "SIGPWR",
      "SIGXCPU",
      "SIGPIPE",
    ] as const)
      agent.process.signal(signal);

    assert.equal((await agent.api.request("GET", "/v1/status/leader")).status, 200);
  });

  /** Starts `lock` with a child that writes its PID to a file, and waits until the child runs. */
  async function lock(
    name: string,
    before: readonly string[] = [],
    wrap = (script: string) => script,
  ): Promise<{ readonly holder: RunningProgram; readonly program: number }> {
    const pidFile = join(directory, name);
    const words = [
      ...before,
      PROGRAM,
      "lock",
      `-http-addr=${agent.address}:8500`,
      "-token=s3cret",
      `jobs/${name}`,
      wrap(`echo $$ >${pidFile}; exec sleep 600`),
    ];
    const holder = new RunningProgram({
      command: "/usr/bin/env",
      args: words,
      logFile: `${pidFile}.log`,
    });
    await until(
      "the program runs",
      async () => existsSync(pidFile) && readFileSync(pidFile, "utf8").endsWith("\n"),
    );
    return { holder, program: Number(readFileSync(pidFile, "utf8")) };
  }

  for (const signal of ["SIGHUP", "SIGQUIT", "SIGTERM"] as const) {
    it(`${signal} terminates the child of lock and releases the lock`, async () => {
      const { holder, program } = await lock(signal);
      holder.signal(signal);

      await holder.exited;
      assert.equal(isAlive(program), false);
      assert.equal(
        (await agent.api.request("GET", `/v1/kv/jobs/${signal}/.lock`)).status,
        404,
        holder.log(),
      );
    });
  }

  for (const signal of ["SIGTERM", "SIGKILL"] as const)
    it(`${signal} to lock stops a grandchild in another session`, async () => {
      const ignoreTerm = signal === "SIGTERM" ? 'trap "" TERM;' : "";
      const wrap = (script: string) => `setsid sh -c '${ignoreTerm} ${script}' & wait`;
      const { holder, program } = await lock(`tree-${signal}`, [], wrap);
      holder.signal(signal);
      await holder.exited;
      await until("the grandchild has exited", () => !isAlive(program));
    });

  it("stops the command if lock is killed right after starting it", async () => {
    const preload = join(directory, "kill-after-spawn.cjs");
    writeFileSync(
      preload,
      `const fs = require("node:fs");
      process.on("newListener", (event) => {
        if (event !== "SIGCHLD") return;
        const children = fs.readFileSync("/proc/thread-self/children", "utf8").trim().split(" ");
        fs.writeFileSync(${JSON.stringify(join(directory, "early"))}, children.at(-1) + "\\n");
        process.kill(process.pid, "SIGKILL");
      });`,
    );
    const node = [process.execPath, `--require=${preload}`];
    const { holder, program } = await lock("early", node, () => "exec sleep 100");
    await holder.exited;
    await until("the command has exited", () => !isAlive(program), 30_000);
  });

  it("the process list shows the command line with the token redacted", async () => {
    const { holder, program } = await lock("listed");
    const of = (pid: number, file: string): string => readFileSync(`/proc/${pid}/${file}`, "utf8");

    const listed = of(holder.pid, "cmdline");
    assert.match(listed, /kvorum lock -http-addr=\S+ -token=\*\*\* jobs\/listed /);
    assert.doesNotMatch(listed, /s3cret/);
    assert.equal(of(holder.pid, "comm"), of(process.pid, "comm"), "the thread keeps its name");
    assert.equal(isAlive(program), true);
    holder.signal("SIGTERM");
    await holder.exited;
  });

  it("SIGHUP does not terminate a command started with nohup", async () => {
    const { holder, program } = await lock("nohup", ["nohup"]);
    holder.signal("SIGHUP");
    await agent.api.request("GET", "/v1/status/leader");

    assert.equal(holder.running && isAlive(program), true);
    await holder.terminate();
  });
});
