import { join } from "node:path";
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
 * first write.
 */
export async function benchStart(bench: BenchContext): Promise<void> {
  await alternate(Math.max(5, bench.rounds), bench.contestants, async ({ at, program }) => {
    const { answerMs, processorMs, writeMs } = await start(program);
    bench.figures.add(at, "Dev agent startup, to the first response", "ms", "less", answerMs);
    bench.figures.add(
      at,
      "Dev agent startup, to the first response: CPU time",
      "ms",
      "less",
      processorMs,
    );
    bench.figures.add(at, "Dev agent startup, to the first write", "ms", "less", writeMs);
  });
}

async function start(
  program: string,
): Promise<{ readonly answerMs: number; readonly processorMs: number; readonly writeMs: number }> {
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
    const answerMs = (await firstOk(() => api.request("GET", "/v1/status/leader"))) - begun;
    const processorMs = agent.cpuTimeMs();
    const writeMs =
      (await firstOk(() => api.request("PUT", "/v1/kv/started", { body: "yes" }))) - begun;
    return { answerMs, processorMs, writeMs };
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
