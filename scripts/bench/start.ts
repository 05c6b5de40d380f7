import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { freeLoopback } from "../../test/support/addresses.ts";
import { Api } from "../../test/support/api.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../test/support/processes.ts";
import { sleep } from "../../test/support/until.ts";
import { alternate, type BenchContext } from "./contestants.ts";

/**
 * Measures a dev agent's startup: time and CPU until the first HTTP response, and time until the
 * first write. Also measures the `members` command, most of which is the CLI's startup.
 */
export async function benchStart(bench: BenchContext): Promise<void> {
  await alternate(Math.max(5, bench.rounds), bench.contestants, async ({ at, program }) => {
    const { responseMs, cpuMs, writeMs, membersMs } = await start(program);
    bench.figures.add(at, "Dev agent startup, to the first response", "ms", "less", responseMs);
    bench.figures.add(
      at,
      "Dev agent startup, to the first response: CPU time",
      "ms",
      "less",
      cpuMs,
    );
    bench.figures.add(at, "Dev agent startup, to the first write", "ms", "less", writeMs);
    bench.figures.add(at, "The members command", "ms", "less", membersMs);
  });
}

interface StartupTimes {
  readonly responseMs: number;
  readonly cpuMs: number;
  readonly writeMs: number;
  readonly membersMs: number;
}

async function start(program: string): Promise<StartupTimes> {
  const directory = createTempDirectory("start");
  const address = `${await freeLoopback()}.1`;
  const api = new Api(address);
  const begun = performance.now();
  const agent = new RunningProgram({
    command: program,
    args: ["agent", "-dev", `-bind=${address}`, `-client=${address}`],
    logFile: join(directory, "log"),
    env: { CHECKPOINT_DISABLE: "1" }, // Turns off Consul's update check.
  });
  try {
    const responseMs = (await firstOk(() => api.request("GET", "/v1/status/leader"))) - begun;
    const cpuMs = agent.cpuTimeMs();
    const writeMs =
      (await firstOk(() => api.request("PUT", "/v1/kv/started", { body: "yes" }))) - begun;
    const commandStartedAt = performance.now();
    await promisify(execFile)(program, ["members", `-http-addr=${address}:8500`]);
    return { responseMs, cpuMs, writeMs, membersMs: performance.now() - commandStartedAt };
  } finally {
    await agent.kill();
    api.close();
    removeDirectory(directory);
  }
}

async function firstOk(request: () => Promise<{ readonly status: number }>): Promise<number> {
  for (let tries = 0; tries < 10_000; tries++) {
    const response = await request().catch(() => undefined);
    if (response?.status === 200) return performance.now();
    await sleep(2);
  }
  throw new Error("The agent never responded");
}
