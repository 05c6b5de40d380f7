import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import type { Terminal } from "../../../src/cli/command.ts";
import { SupervisedProgram } from "../../../src/cli/program/supervised-program.ts";
import { realClock } from "../../../src/lib/platform/index.ts";
import { createTempDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

const DAY_MS = 86_400_000;
const TERMINAL: Terminal = {
  env: {},
  write: () => undefined,
  print: () => undefined,
  error: () => undefined,
  input: async () => Buffer.alloc(0),
  onInterrupt: () => ({ [Symbol.dispose]: () => undefined }),
};

it("reloads a program once, after a random delay, for the changes within its splay", async (t) => {
  const path = join(createTempDirectory("splay"), "events");
  const readEvents = () => (existsSync(path) ? readFileSync(path, "utf8") : "");
  const script = `exec >"$0"; trap 'echo reload' USR1; echo start; while :; do sleep 0.05; done`;
  using program = new SupervisedProgram({
    words: ["/bin/sh", "-c", script, path],
    killTimeoutMs: 1_000,
    reloadSignal: "SIGUSR1",
    splayMs: DAY_MS,
    terminal: TERMINAL,
    log: assert.fail,
  });
  const exitCode = program.run({ PATH: process.env["PATH"] });
  t.after(() => program.stop());
  await until("the program starts", () => readEvents() === "start\n");

  const after = t.mock.method(realClock, "after", () => ({ [Symbol.dispose]: () => undefined }));
  program.refresh();
  program.refresh();
  after.mock.restore();
  assert.equal(after.mock.callCount(), 1);
  const [delayMs = -1, reload] = after.mock.calls[0]?.arguments ?? [];
  assert.ok(delayMs >= 0 && delayMs < DAY_MS, `${delayMs}`);

  reload?.();
  await until("the program reloads", () => readEvents() === "start\nreload\n");
  program.stop();
  assert.equal(await exitCode, 143);
});
