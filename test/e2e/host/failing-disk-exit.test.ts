import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { Machine } from "../../support/machine.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

const STRACE = "/usr/bin/strace";

it("a server exits when syncs fail for both its data and its output", async (t) => {
  if (process.getuid?.() !== 0 || !existsSync(STRACE)) return cannotRun(t, "root and strace");
  const directory = createTempDirectory("failing-disk");
  const server = new Machine({ name: "s1", address: `${await freeLoopback()}.1`, directory });
  t.after(async () => {
    await server.kill();
    removeDirectory(directory);
  });
  server.settings = { engine: "none", server: true, bootstrap: true };
  await server.start();
  await until("a write succeeds", () => server.run(["kv", "put", "a", "1"]));
  const faults = ["-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:error=EIO"];
  const args = ["-f", ...faults, "-p", `${server.program.pid}`];
  const tracer = new RunningProgram({ command: STRACE, args, logFile: join(directory, "trace") });
  t.after(() => tracer.kill());
  await until("a write fails", async () => (await server.try(["kv", "put", "a", "2"])).code !== 0);
  await until("the server has exited", () => !server.running && !tracer.running);
  assert.match(tracer.log(), /exited with 1/);
});
