import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { SystemdNotifier } from "../../../src/cli/systemd.ts";
import { ROOT } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

/** Bypass any wrapper script in PATH. Killing a wrapper would leave its child running. */
const PYTHON = "/usr/bin/python3";
const isInstalled = (program: string): boolean =>
  spawnSync(program, ["--version"]).error === undefined;
/**
 * Prints each message received on a Unix datagram socket with the sender's PID. Uses Python because
 * Node does not support these sockets.
 */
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
  let directory = "";
  before(() => {
    directory = createTempDirectory("notify");
  });
  after(() => removeDirectory(directory));

  /** Starts a fake service manager that records the notifications it receives. */
  async function listen(
    name: string,
    t: TestContext,
    prefix = "",
  ): Promise<{ readonly socket: string; heard(): readonly string[] }> {
    const [socket, log, bound] = [
      prefix + join(directory, name),
      join(directory, `${name}.log`),
      join(directory, `${name}.bound`),
    ];
    const listener = new RunningProgram({
      command: PYTHON,
      args: ["-c", LISTENER, socket, bound],
      logFile: log,
    });
    t.after(() => listener.signal("SIGKILL"));
    await until("the listener is bound", () => existsSync(bound));
    return { socket, heard: () => readFileSync(log, "utf8").split("\n").filter(Boolean) };
  }

  it("the agent reports READY, RELOADING and STOPPING, and hides NOTIFY_SOCKET from child processes", async (t) => {
    if (!isInstalled(PYTHON)) return cannotRun(t, "python3 (systemd notifications)");
    const { socket, heard: received } = await listen("agent", t);
    const [address, envFile, file] = [
      `${await freeLoopback()}.1`,
      join(directory, "told"),
      join(directory, "agent.json"),
    ];
    const checks = [
      {
        name: "env",
        args: ["sh", "-c", `env > ${envFile}.new; mv ${envFile}.new ${envFile}`],
        interval: "100ms",
      },
    ];
    writeFileSync(
      file,
      JSON.stringify({
        bind_addr: address,
        client_addr: address,
        enable_script_checks: true,
        checks,
      }),
    );
    const env = { NOTIFY_SOCKET: socket };
    const agent = new RunningProgram({
      command: PROGRAM,
      args: ["agent", "-dev", `-config-file=${file}`],
      logFile: join(directory, "log"),
      env,
    });
    const messages = ["READY=1", "RELOADING=1 MONOTONIC_USEC=0", "READY=1", "STOPPING=1"].map(
      (message) => `${agent.pid} ${message}`,
    );
    const waitForNotifications = (count: number) =>
      until(
        `${count} notifications have arrived`,
        () =>
          assert.deepEqual(
            received().map((line) => line.replace(/(?<=USEC=)\d+/, "0")),
            messages.slice(0, count),
          ) === undefined,
      );

    await waitForNotifications(1);
    await until("a check has run", () => existsSync(envFile));
    assert.doesNotMatch(readFileSync(envFile, "utf8"), /NOTIFY|KVORUM_HANGUP/);
    agent.signal("SIGHUP");
    await waitForNotifications(3);
    agent.signal("SIGTERM");
    await waitForNotifications(4);
    assert.deepEqual(await agent.exited, { code: 0, signal: null }, agent.log());
  });

  it("notifies an abstract socket without systemd-notify", async (t) => {
    if (!isInstalled(PYTHON)) return cannotRun(t, "python3 (systemd notifications)");
    const { socket, heard: received } = await listen("abstract", t, "@");
    const env = { PATH: "/nowhere", NOTIFY_SOCKET: socket, LANG: "C" };
    const manager = new SystemdNotifier(env, assert.ifError);
    assert.deepEqual(Object.keys(env), ["PATH", "LANG"]);
    manager.ready();
    await manager.done;
    await until("the notification arrives", () => received().length > 0);
    assert.deepEqual(received(), [`${process.pid} READY=1`]);
  });

  it("falls back to systemd-notify if sending the datagram fails, and reports a failure of the fallback", async () => {
    const errors: unknown[] = [];
    const manager = new SystemdNotifier(
      { PATH: "/nowhere", NOTIFY_SOCKET: join(directory, "missing") },
      (error) => errors.push(error),
    );
    manager.ready();
    await manager.done;
    assert.match(String(errors), /^Error: spawn systemd-notify ENOENT$/);
  });

  it("sends nothing when NOTIFY_SOCKET is unset", async () => {
    const manager = new SystemdNotifier({ PATH: "/nowhere" }, () => assert.fail());
    manager.ready();
    await manager.done;
  });

  it("the unit files pass systemd-analyze verify", (t) => {
    if (!isInstalled("systemd-analyze")) return cannotRun(t, "systemd-analyze (the unit)");
    const { stderr } = spawnSync(
      "systemd-analyze",
      [
        "verify",
        ...["kvorum.service", "kvorum-tasks.service"].map((unit) => join(ROOT, "packaging", unit)),
      ],
      {
        encoding: "utf8",
      },
    );
    assert.deepEqual(
      // Keep only errors about lines in the unit files. The remaining messages just report that
      // kvorum is not installed.
      stderr.split("\n").filter((line) => /kvorum(-tasks)?\.service:\d+:/.test(line)),
      [],
    );
  });
});
