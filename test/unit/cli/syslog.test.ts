import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { describe, it } from "node:test";
import { SyslogWriter } from "../../../src/cli/syslog.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory } from "../../support/processes.ts";

const RECEIVER = `
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
print("ready", flush=True)
print(s.recv(9999).decode(), flush=True)`;

describe("SyslogWriter", () => {
  it("reports an unavailable daemon once and resumes sending prioritized lines when it recovers [slow]", async (t) => {
    if (process.platform !== "linux" || spawnSync("python3", ["-V"]).status !== 0)
      return cannotRun(t, "Linux and Python 3, to receive datagrams");
    const path = join(createTempDirectory("syslog"), "log");
    const errors: string[] = [];
    using syslog = await SyslogWriter.open("local1", (message) => errors.push(message), path);
    syslog.write("lost\n", "info");
    syslog.write("lost\n", "info");
    assert.equal(errors.length, 1);

    const receiver = spawn("python3", ["-c", RECEIVER, path], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => receiver.kill("SIGKILL"));
    const lines = createInterface({ input: receiver.stdout })[Symbol.asyncIterator]();
    await lines.next();
    syslog.write("disk is full\n", "warn");
    assert.equal((await lines.next()).value, `<140>kvorum[${process.pid}]: disk is full`);
  });

  it("rejects an unknown facility", async () => {
    await assert.rejects(
      SyslogWriter.open("LOCAL9", assert.fail),
      /syslog_facility must be one of/,
    );
  });
});
