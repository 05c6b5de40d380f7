import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { isAlive, RunningProgram, removeFolder, scratchFolder } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

describe("signals", { timeout: 120_000 }, () => {
  const folder = scratchFolder("signals-of-commands");
  let agent: ServerProcess;

  before(async () => {
    agent = new ServerProcess({ program: PROGRAM, name: "a", address: `${await freeLoopback()}.1`, folder, config: { bootstrap: true } });
    agent.start();
    await until("there is a leader", async () => (await agent.api.ask("GET", "/v1/status/leader")).body.length > 2);
  });
  after(async () => {
    await agent.kill();
    removeFolder(folder);
  });

  it("SIGUSR1 prints an agent's metrics, and opens no debugger (Consul docs, telemetry)", async () => {
    // A dump covers only the current interval, which may not have any samples yet.
    const sample = /^\[.* UTC\]\[S\] 'consul\.[\w.]+': Count: \d+/m;
    const gauge = /^\[[-0-9]+ [:0-9]+ \+0000 UTC\]\[G\] 'consul\.[^']*runtime\.alloc_bytes': \d+\.\d{3}$/m;
    const hasPrintedMetrics = (): boolean => {
      agent.process.signal("SIGUSR1");
      return [sample, gauge].every((pattern) => pattern.test(agent.process.log()));
    };
    await until("metrics are printed", hasPrintedMetrics, 90_000, 500);
    assert.doesNotMatch(agent.process.log(), /Debugger/);
  });

  it("what Go programs take no notice of does not end an agent", async () => {
    for (const signal of ["SIGUSR2", "SIGALRM", "SIGVTALRM", "SIGPROF", "SIGIO", "SIGPWR", "SIGXCPU", "SIGPIPE"] as const) agent.process.signal(signal);

    assert.equal((await agent.api.ask("GET", "/v1/status/leader")).status, 200);
  });

  /** `lock` with a program that notes its number, once it runs. */
  async function lock(name: string, before: readonly string[] = []): Promise<{ readonly holder: RunningProgram; readonly program: number }> {
    const note = join(folder, name);
    const words = [...before, PROGRAM, "lock", `-http-addr=${agent.address}:8500`, "-token=s3cret", `jobs/${name}`, `echo $$ >${note}; exec sleep 60`];
    const holder = new RunningProgram({ command: "/usr/bin/env", args: words, logFile: `${note}.log` });
    await until("the program runs", async () => existsSync(note) && readFileSync(note, "utf8").endsWith("\n"));
    return { holder, program: Number(readFileSync(note, "utf8")) };
  }

  for (const signal of ["SIGHUP", "SIGQUIT", "SIGTERM"] as const) {
    it(`${signal} ends the program of lock and gives the lock back`, async () => {
      const { holder, program } = await lock(signal);
      holder.signal(signal);

      await holder.exited;
      assert.equal(isAlive(program), false);
      assert.equal((await agent.api.ask("GET", `/v1/kv/jobs/${signal}/.lock`)).status, 404, holder.log());
    });
  }

  it("a token is not in the list of processes, and the rest of the command line is", async () => {
    const { holder, program } = await lock("listed");
    const of = (pid: number, file: string): string => readFileSync(`/proc/${pid}/${file}`, "utf8");

    const listed = of(holder.pid, "cmdline");
    assert.match(listed, /kvorum lock -http-addr=\S+ -token=\*\*\* jobs\/listed /);
    assert.doesNotMatch(listed, /s3cret/);
    assert.equal(of(holder.pid, "comm"), "node\n");
    assert.equal(isAlive(program), true);
    holder.signal("SIGTERM");
    await holder.exited;
  });

  it("SIGHUP does not end a command that nohup started", async () => {
    const { holder, program } = await lock("nohup", ["nohup"]);
    holder.signal("SIGHUP");
    holder.signal("SIGUSR2");
    await agent.api.ask("GET", "/v1/status/leader");

    assert.equal(holder.running && isAlive(program), true);
    await holder.terminate();
  });
});
