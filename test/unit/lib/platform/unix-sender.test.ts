import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, describe, it } from "node:test";
import type { Logger } from "../../../../src/lib/platform/index.ts";
import { loadSystemCalls } from "../../../../src/lib/platform/system-calls.ts";
import { UnixSocketMetricSender } from "../../../../src/lib/platform/telemetry/unix-sender.ts";
import { cannotRun } from "../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

const RECEIVER = `
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
print("ready", flush=True)
while True: print(s.recv(9999).decode().replace("\\n", "|"), flush=True)`;

describe("UnixSocketMetricSender", () => {
  const directory = createTempDirectory("unix-sender");
  after(() => removeDirectory(directory));

  it("warns once while the receiver is absent, and delivers as soon as it starts", async (t) => {
    if ((await loadSystemCalls()) === undefined)
      return cannotRun(t, "Linux with the package koffi");
    const warnings: string[] = [];
    const logger = { warn: (message: string) => void warnings.push(message) } as unknown as Logger;
    const path = join(directory, "dsd.socket");
    await using sender = new UnixSocketMetricSender(path, logger);
    await until("the sender is ready", () => sender.ready);
    assert.deepEqual([sender.send(["a:1|c"]), sender.send(["a:1|c"])], [false, false]);
    assert.equal(warnings.length, 1);

    const receiver = spawn("python3", ["-c", RECEIVER, path], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => receiver.kill("SIGKILL"));
    if ((await Promise.race([once(receiver, "spawn"), once(receiver, "error")])).length > 0)
      return cannotRun(t, "Python 3, as a receiver of datagrams");
    const lines = createInterface({ input: receiver.stdout })[Symbol.asyncIterator]();
    assert.equal((await lines.next()).value, "ready");
    assert.equal(sender.send(["a:1|c", "b:2|g"]), true);
    assert.equal((await lines.next()).value, "a:1|c|b:2|g|");
  });
});
