// The main module of a bundle: loads the tests, and runs the ones that the parent requests.
import { setImmediate } from "node:timers/promises";
import { listTests, runTests, type TestCase } from "./test-api.ts";

export const NO_MUTANT = -1;
export const ENDLESS_LOOP_EXIT_CODE = 97;

export interface RunRequest {
  /** The path of a test. Without one, the worker loads the test files. */
  readonly path?: readonly number[];
  readonly mutant: number;
  /** The number of evaluated switches at which the run is considered an endless loop. */
  readonly maxSteps: number;
}

export interface RunResult {
  readonly status: "passed" | "failed" | "timeout";
  readonly error?: string;
  readonly steps: number;
  readonly cpuMs: number;
  /** The mutants whose switches a run without a mutant evaluated. */
  readonly reached: readonly number[];
  /** The tests that were loaded. */
  readonly tests: readonly TestCase[];
}

export function serve(mutantCount: number, loadFiles: () => Promise<void>): void {
  const isReached = new Uint8Array(mutantCount);
  let request: RunRequest = { mutant: NO_MUTANT, maxSteps: 0 };
  let steps = 0;
  let failRun = (_error: unknown): void => {};

  const isMutantActive = (number: number): boolean => {
    // The code under test could catch an exception.
    if (++steps > request.maxSteps) process.exit(ENDLESS_LOOP_EXIT_CODE);
    isReached[number] = 1;
    return number === request.mutant;
  };

  const listReached = (): number[] =>
    request.mutant === NO_MUTANT ? [...isReached.keys()].filter((at) => isReached[at]) : [];

  const run = async (): Promise<Partial<RunResult>> => {
    await (request.path === undefined ? loadFiles() : runTests(request.path));
    // Unhandled rejections surface in the next turn of the event loop.
    await setImmediate();
    return { reached: listReached(), tests: request.path === undefined ? await listTests() : [] };
  };

  Object.assign(globalThis, { isMutantActive });
  process.on("uncaughtException", (error) => failRun(error));
  process.on("beforeExit", () => failRun("The test waits for a promise that cannot settle"));
  process.on("disconnect", () => process.exit());
  process.on("message", async (message: RunRequest) => {
    request = message;
    steps = 0;
    isReached.fill(0);
    const started = process.cpuUsage();
    process.channel?.unref();
    const outcome = await new Promise<Partial<RunResult>>((resolve) => {
      failRun = (error) => resolve({ status: "failed", error: String(error).slice(0, 2000) });
      run().then(resolve, failRun);
    });
    process.channel?.ref();
    const { user, system } = process.cpuUsage(started);
    const cpuMs = (user + system) / 1000;
    process.send?.({ status: "passed", steps, cpuMs, reached: [], tests: [], ...outcome });
  });
}
