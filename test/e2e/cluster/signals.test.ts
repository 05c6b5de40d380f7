import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";

describe("a signal to an agent that is still starting", { timeout: 120_000 }, () => {
  let directory = "";
  let silent: Server;

  before(async () => {
    directory = createTempDirectory("signals");
    silent = createServer();
    silent.listen(8301, `${await freeLoopback()}.1`);
    await once(silent, "listening");
  });
  after(() => {
    silent.close();
    removeDirectory(directory);
  });

  for (const [kind, signal, code] of [
    ["server", "SIGTERM", 0],
    ["server", "SIGINT", 0],
    ["client", "SIGINT", 0],
  ] as const) {
    it(`makes a ${kind} exit cleanly with code ${code} on ${signal}, and keep running on SIGHUP`, async () => {
      const address = `${await freeLoopback()}.1`;
      const at = silent.address();
      assert(at !== null && typeof at === "object");
      const data = join(directory, `${kind}-${signal}`);
      const pidFile = `${data}.pid`;
      const file = `${data}.json`;
      // The join target accepts the connection but never responds.
      const settings = {
        data_dir: data,
        pid_file: pidFile,
        server: kind === "server",
        bootstrap: kind === "server",
        start_join: [at.address],
      };
      writeFileSync(
        file,
        JSON.stringify({
          ...settings,
          bind_addr: address,
          client_addr: address,
          disable_update_check: true,
        }),
      );
      const agent = new RunningProgram({
        command: PROGRAM,
        args: ["agent", `-config-file=${file}`],
        logFile: `${data}.log`,
      });

      await once(silent, "connection");
      // Read the monitor stream, because the agent buffers its regular log output until startup
      // completes.
      const monitor = await fetch(`http://${address}:8500/v1/agent/monitor?loglevel=error`);
      agent.signal("SIGHUP");
      await readUntil(monitor, "Caught a signal: signal=SIGHUP");
      agent.signal(signal);

      assert.deepEqual(await agent.exited, { code, signal: null }, agent.log());
      assert.match(
        agent.log(),
        /Caught a signal: signal=SIGHUP[\s\S]*Stopped by a signal during the start/,
      );
      for (const left of [join(data, "lock"), pidFile]) assert.equal(existsSync(left), false, left);
    });
  }
});

/** Reads a streaming response until it contains the text. */
async function readUntil({ body }: Response, text: string): Promise<void> {
  assert(body !== null);
  let read = "";
  for await (const part of body) {
    read += Buffer.from(part).toString();
    if (read.includes(text)) return;
  }
  assert.fail(`The response ended without "${text}": ${read}`);
}
