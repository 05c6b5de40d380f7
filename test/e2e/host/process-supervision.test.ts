import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { ContainerSpec, TaskRow } from "../../../src/model/workload/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { TestNode } from "../../unit/workloads/agent/tasks/node.ts";
import { FakeServers, task } from "../../unit/workloads/agent/tasks/servers.ts";

const SECOND_NS = 1e9;
const isLinux = process.platform === "linux";
const isRoot = isLinux && process.getuid?.() === 0;

describe("supervision of process tasks", () => {
  const directory = createTempDirectory("supervision");
  const servers = new FakeServers();
  const node = new TestNode(servers, { engine: undefined, directory, processes: true });
  after(async () => {
    await node.runner.removeAll();
    await node[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  function start(args: readonly string[], spec: ContainerSpec = {}): TaskRow {
    const row = task({ Image: "process", Args: args, ...spec });
    servers.assign(row);
    return row;
  }
  const shell = (script: string, spec: ContainerSpec = {}): TaskRow =>
    start(["/bin/sh", "-c", script], spec);
  const readLog = ({ id }: TaskRow, name = "output"): string =>
    readFileSync(join(directory, "processes", id, name), "utf8");
  const firstLine = (row: TaskRow): Promise<string> =>
    until("the task has printed a line", () => /^(.+)\n/.exec(readLog(row))?.[1]);

  async function waitForOutput(row: TaskRow): Promise<string> {
    const { state, error } = await servers.ended(row.id);
    assert.deepEqual([state, error], ["complete", ""]);
    return readLog(row);
  }

  async function stop(row: TaskRow): Promise<number | undefined> {
    await servers.reached(row.id, "running");
    servers.setDesiredState(row.id, "shutdown");
    return (await servers.reached(row.id, "shutdown")).exitCode;
  }

  it("passes exactly the task's environment variables, including unusual names and values", async () => {
    const inherited = [
      "HOME",
      "USER",
      "LOGNAME",
      "SHELL",
      "LANG",
      "LC_ALL",
      "LC_CTYPE",
      "TZ",
      "TMPDIR",
      "PORT",
      "HOSTNAME",
    ];
    const variables = [
      "PATH=/opt/app/bin",
      "discovery.type=single",
      "my-key=1",
      "IFS=x",
      "PWD=/else",
      "OPTIND=word",
      "EMPTY=",
      "E0=a",
      "__proto__=p",
    ];
    variables.push("QUOTED=\"a\" 'b' $c \\n #d=e\n  ü", "-i=dash", "dir=/nowhere");
    const row = start(["/usr/bin/env", "-0"], { Env: [...inherited, ...variables] });
    const seen = (await waitForOutput(row)).split("\0").slice(0, -1);
    assert.deepEqual(seen.sort(), [...variables, `KVORUM_TASK_ID=${row.id}`].sort());
  });

  it("runs a program when its path contains an equals sign or PATH is unset", async () => {
    mkdirSync(join(directory, "v=1"));
    symlinkSync("/bin/echo", join(directory, "v=1/echo"));
    assert.equal(
      await waitForOutput(start([join(directory, "v=1/echo"), "a=b", "", "$c"])),
      "a=b  $c\n",
    );
    assert.equal(await waitForOutput(start(["echo", "found"], { Env: ["PATH"] })), "found\n");
  });

  it("reports the exit code even if the program changes its PATH or process group", async () => {
    const cases = {
      "exit 0": 0,
      "exit 255": 255,
      "kill -KILL $$": 137,
      "kill -ABRT $$": 134,
      "trap '' TERM ABRT; kill -TERM 0; kill -ABRT 0; exit 7": 7,
    };
    const rows = Object.keys(cases).map((script) =>
      shell(`ulimit -c 0; ${script}`, { Env: ["PATH=/opt/app/bin"] }),
    );
    const statuses = await Promise.all(rows.map(({ id }) => servers.ended(id)));
    assert.deepEqual(
      statuses.map(({ exitCode }) => exitCode),
      Object.values(cases),
    );
    assert.equal(rows.map((row) => readLog(row, "errors")).join(""), "");
  });

  it("keeps all output when the program reopens its streams or exits right after writing", async () => {
    const row = shell(
      "for n in 1 2 3; do echo $n >/dev/stderr; echo $n >/dev/stdout; done; seq 4 100000",
    );
    const lines = Array.from({ length: 100_000 }, (_, index) => `${index + 1}\n`);
    assert.equal(await waitForOutput(row), lines.join(""));
    assert.equal(readLog(row, "errors"), "1\n2\n3\n");
  });

  it("signals the main process first, so that the main process can wait for its child to finish", async () => {
    const done = join(directory, "finish");
    const child = `(until [ -e ${done} ]; do sleep 0.02; done) & child=$!`;
    const row = shell(
      `${child}; trap 'touch ${done}; wait $child; echo child $?; exit 0' TERM; echo ready; wait`,
      { StopGracePeriod: 600 * SECOND_NS },
    );
    await firstLine(row);
    assert.equal(await stop(row), 0);
    assert.equal(readLog(row), "ready\nchild 0\n");
  });

  it("signals the child process when its wrapper script exits without forwarding the signal", async () => {
    const server = `trap 'echo graceful; exit' TERM; echo ready; while :; do sleep 0.02; done`;
    const row = shell(`sh -c "${server}"; echo unreachable`, { StopGracePeriod: 600 * SECOND_NS });
    await firstLine(row);
    assert.equal(await stop(row), 143);
    assert.equal(readLog(row), "ready\ngraceful\n");
  });

  const stubborn = `/bin/sh -c 'trap "" TERM; echo $$; exec /bin/sleep 1000 >/dev/null 2>&1'`;
  const escapes = {
    "clears its environment": `env -i ${stubborn} &`,
    "starts a new session": `setsid ${stubborn} &`,
    "daemonizes with an empty environment": `(setsid env -i ${stubborn} &);`,
  };
  for (const [name, launch] of Object.entries(escapes)) {
    it(`kills a descendant that ${name}, both on stop and when the main process exits`, async (t) => {
      if (!isLinux) return cannotRun(t, "Linux (tracking descendants)");
      const [stopped, crashed] = [
        shell(`${launch} sleep 1000`, { StopGracePeriod: 0.1 * SECOND_NS }),
        shell(`${launch} sleep 1000`),
      ];
      const [first, second] = (await Promise.all([stopped, crashed].map(firstLine))).map(Number);
      assert(first !== undefined && second !== undefined);
      await stop(stopped);
      assert.deepEqual([isAlive(first), isAlive(second)], [false, true]);
      process.kill((await servers.reached(crashed.id, "running")).pid, "SIGKILL");
      await servers.ended(crashed.id);
      assert(!isAlive(second));
    });
  }

  it("kills a main process that clears its environment and ignores the stop signal", async () => {
    const row = shell(`exec env -i ${stubborn}`, { StopGracePeriod: 0.1 * SECOND_NS });
    const pid = Number(await firstLine(row));
    assert.equal(await stop(row), 137);
    assert(!isAlive(pid));
  });

  it("applies ulimits, and fails the task if they are invalid", async (t) => {
    if (!existsSync("/usr/bin/prlimit")) return cannotRun(t, "prlimit (ulimits of processes)");
    assert.equal(
      await waitForOutput(
        shell("ulimit -Sn; ulimit -Hn", { Ulimits: [{ Name: "nofile", Soft: 64, Hard: 128 }] }),
      ),
      "64\n128\n",
    );
    const { error } = await servers.ended(
      shell("true", { Ulimits: [{ Name: "nofile", Soft: 128, Hard: 64 }] }).id,
    );
    assert.match(error, /Cannot apply the task's ulimits and capabilities: prlimit/);
  });

  it("applies users, groups and capabilities", async (t) => {
    if (!isRoot) return cannotRun(t, "root (processes as other users)");
    const effective = "sed -n 's/^CapEff:.0*//p' /proc/self/status";
    const cases: readonly (readonly [string, ContainerSpec, string])[] = [
      ["id -G", { User: "12345" }, "65534\n"],
      ["id -G", { Groups: ["4242"] }, "0 4242\n"],
      ["echo reopened >/dev/stdout", { User: "12345" }, "reopened\n"],
      [effective, { CapabilityDrop: ["ALL"] }, "\n"],
      [effective, { CapabilityDrop: ["ALL"], CapabilityAdd: ["CAP_KILL"] }, "20\n"],
      [effective, { User: "12345", CapabilityAdd: ["CAP_NET_BIND_SERVICE"] }, "400\n"],
      [effective, { User: "12345" }, "\n"],
    ];
    const outputs = await Promise.all(
      cases.map(([script, spec]) => waitForOutput(shell(script, spec))),
    );
    assert.deepEqual(
      outputs,
      cases.map(([, , expected]) => expected),
    );
  });
});
