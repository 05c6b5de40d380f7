import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { ServiceManager } from "../../../src/cli/service-manager.ts";
import { ROOT } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { cannotRun } from "../../support/missing.ts";
import { RunningProgram, removeFolder, scratchFolder } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

/** Not a wrapper of it in PATH, which would not end with it. */
const PYTHON = "/usr/bin/python3";
const isThere = (program: string): boolean => spawnSync(program, ["--version"]).error === undefined;
/** Writes each message that comes in at a datagram socket, with the process that the kernel says it is from: Node opens none. */
const LISTENER = `import os, socket, struct, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listener.bind(sys.argv[1].replace("@", "\\0"))
open(sys.argv[2], "w").close()
while True:
    said, extra, _, _ = listener.recvmsg(4096, 1024)
    parts = {kind: data for _, kind, data in extra}
    if socket.SCM_RIGHTS in parts: # systemd-notify waits until its barrier is closed
        os.close(struct.unpack("i", parts[socket.SCM_RIGHTS])[0])
    elif said:
        print(struct.unpack("iii", parts[socket.SCM_CREDENTIALS])[0], " ".join(said.decode().split("\\n")), flush=True)`;

describe("under systemd", { timeout: 120_000 }, () => {
  let folder = "";
  before(() => {
    folder = scratchFolder("notify");
  });
  after(() => removeFolder(folder));

  /** What a service manager at this socket has heard. */
  async function listen(name: string, t: TestContext, prefix = ""): Promise<{ readonly socket: string; heard(): readonly string[] }> {
    const [socket, log, bound] = [prefix + join(folder, name), join(folder, `${name}.log`), join(folder, `${name}.bound`)];
    const listener = new RunningProgram({ command: PYTHON, args: ["-c", LISTENER, socket, bound], logFile: log });
    t.after(() => listener.signal("SIGKILL"));
    await until("somebody listens", () => existsSync(bound));
    return { socket, heard: () => readFileSync(log, "utf8").split("\n").filter(Boolean) };
  }

  it("an agent says itself that it is ready, reads its configuration anew, and stops; what it starts does not speak for it", async (t) => {
    if (!isThere(PYTHON)) return cannotRun(t, "python3 (telling systemd)");
    const { socket, heard } = await listen("agent", t);
    const [address, told, file] = [`${await freeLoopback()}.1`, join(folder, "told"), join(folder, "agent.json")];
    const checks = [{ name: "env", args: ["sh", "-c", `env > ${told}.new; mv ${told}.new ${told}`], interval: "100ms" }];
    writeFileSync(file, JSON.stringify({ bind_addr: address, client_addr: address, enable_script_checks: true, checks }));
    const env = { NOTIFY_SOCKET: socket };
    const agent = new RunningProgram({ command: PROGRAM, args: ["agent", "-dev", `-config-file=${file}`], logFile: join(folder, "log"), env });
    const messages = ["READY=1", "RELOADING=1 MONOTONIC_USEC=0", "READY=1", "STOPPING=1"].map((message) => `${agent.pid} ${message}`);
    const says = (count: number) =>
      until(
        `it has said ${count} things`,
        () =>
          assert.deepEqual(
            heard().map((line) => line.replace(/(?<=USEC=)\d+/, "0")),
            messages.slice(0, count),
          ) === undefined,
      );

    await says(1);
    await until("a check has run", () => existsSync(told));
    assert.doesNotMatch(readFileSync(told, "utf8"), /NOTIFY|KVORUM_HANGUP/);
    agent.signal("SIGHUP");
    await says(3);
    agent.signal("SIGTERM");
    await says(4);
    assert.deepEqual(await agent.exited, { code: 0, signal: null }, agent.log());
  });

  it("notifies an abstract socket without systemd-notify", async (t) => {
    if (!isThere(PYTHON)) return cannotRun(t, "python3 (telling systemd)");
    const { socket, heard } = await listen("abstract", t, "@");
    const env = { PATH: "/nowhere", NOTIFY_SOCKET: socket, LANG: "C" };
    const manager = new ServiceManager(env, assert.ifError);
    assert.deepEqual(Object.keys(env), ["PATH", "LANG"]);
    manager.ready();
    await manager.done;
    await until("the notification arrives", () => heard().length > 0);
    assert.deepEqual(heard(), [`${process.pid} READY=1`]);
  });

  it("falls back to systemd-notify if the datagram fails, and reports its failure", async () => {
    const errors: unknown[] = [];
    const manager = new ServiceManager({ PATH: "/nowhere", NOTIFY_SOCKET: join(folder, "missing") }, (error) => errors.push(error));
    manager.ready();
    await manager.done;
    assert.match(String(errors), /^Error: spawn systemd-notify ENOENT$/);
  });

  it("nothing is said when nobody asked", async () => {
    const manager = new ServiceManager({ PATH: "/nowhere" }, () => assert.fail());
    manager.ready();
    await manager.done;
  });

  it("the unit is one that systemd takes", (t) => {
    if (!isThere("systemd-analyze")) return cannotRun(t, "systemd-analyze (the unit)");
    const { stderr } = spawnSync("systemd-analyze", ["verify", ...["kvorum.service", "kvorum-tasks.service"].map((unit) => join(ROOT, "packaging", unit))], {
      encoding: "utf8",
    });
    assert.deepEqual(
      stderr.split("\n").filter((line) => /kvorum(-tasks)?\.service:\d+:/.test(line)), // what else it says is that kvorum is not installed here
      [],
    );
  });
});
