// Decides whether the tests of a bundle catch a mutant.
import { type ChildProcess, fork } from "node:child_process";
import { dirname } from "node:path";
import type { TestCase } from "./test-api.ts";
import { ENDLESS_LOOP_EXIT_CODE, NO_MUTANT, type RunRequest, type RunResult } from "./worker.ts";

/** Only `killed` counts as caught. `undecided` means that a test timed out or was flaky. */
export type Verdict = "killed" | "survived" | "unreached" | "undecided";

interface MeasuredTest extends TestCase {
  readonly reached: ReadonlySet<number>;
  readonly cpuMs: number;
  readonly maxSteps: number;
  readonly timeoutMs: number;
}

const BASELINE_TIMEOUT_MS = 300_000;
const BASELINE_MAX_STEPS = 1e9;

/** A mutated test may take a multiple of its normal steps and time, plus a fixed allowance. */
const STEP_FACTOR = 100;
const EXTRA_STEPS = 100_000;
const TIME_FACTOR = 5;
const EXTRA_TIME_MS = 15_000;

export class MutantRunner implements Disposable {
  readonly #bundle: string;
  readonly #tests: MeasuredTest[] = [];
  #reachedByLoading: readonly number[] = [];
  #worker: ChildProcess | undefined;

  constructor(bundle: string) {
    this.#bundle = bundle;
  }

  /** Runs each test without a mutant and records what it reaches. Throws if a test fails. */
  async measureTests(): Promise<void> {
    const loaded = await this.#startWorker(NO_MUTANT);
    if (loaded.status !== "passed") throw new Error(`Cannot load the tests: ${loaded.error}`);
    this.#reachedByLoading = loaded.reached;
    for (const test of loaded.tests) {
      const started = performance.now();
      const request = { path: test.path, mutant: NO_MUTANT, maxSteps: BASELINE_MAX_STEPS };
      const result = await this.#send(request, BASELINE_TIMEOUT_MS);
      if (result.status !== "passed")
        throw new Error(`"${test.name}" fails without a mutant: ${result.error}`);
      this.#tests.push({
        ...test,
        reached: new Set(result.reached),
        cpuMs: result.cpuMs,
        maxSteps: result.steps * STEP_FACTOR + EXTRA_STEPS,
        timeoutMs: (performance.now() - started) * TIME_FACTOR + EXTRA_TIME_MS,
      });
    }
    this.#tests.sort((a, b) => a.cpuMs - b.cpuMs);
  }

  /** Runs the tests that reach a mutant, cheapest first, and omits those above `maxTestMs`. */
  async judge(mutant: number, maxTestMs: number): Promise<Verdict> {
    const tests = this.#tests.filter(({ cpuMs }) => cpuMs <= maxTestMs);
    const reaching = tests.filter(({ reached }) => reached.has(mutant));
    const verdict = await this.#findFailure(reaching, mutant, false);
    if (verdict === "killed" || !this.#reachedByLoading.includes(mutant)) return verdict;

    // Code that runs while modules load can affect any test, and needs a process of its own.
    this.#stopWorker();
    const verdictAfterLoading = await this.#findFailure(tests, mutant, true);
    this.#stopWorker();
    return verdictAfterLoading;
  }

  [Symbol.dispose](): void {
    this.#stopWorker();
  }

  /** A test kills a mutant if it fails with it, then passes without it, then fails with it again. */
  async #findFailure(
    tests: readonly MeasuredTest[],
    mutant: number,
    mutatesLoading: boolean,
  ): Promise<Verdict> {
    let verdict: Verdict = tests.length === 0 ? "unreached" : "survived";
    for (const test of tests) {
      const status = await this.#run(test, mutant, mutatesLoading);
      if (status === "passed") continue;
      if (status === "timeout") return "undecided";
      if (mutatesLoading) this.#stopWorker();
      const withoutMutant = await this.#run(test, NO_MUTANT, false);
      if (mutatesLoading) this.#stopWorker();
      const withMutant = await this.#run(test, mutant, mutatesLoading);
      if (withoutMutant === "passed" && withMutant === "failed") return "killed";
      verdict = "undecided";
      this.#stopWorker();
    }
    return verdict;
  }

  async #run(
    { path, maxSteps, timeoutMs }: MeasuredTest,
    mutant: number,
    mutatesLoading: boolean,
  ): Promise<RunResult["status"]> {
    if (!this.#worker?.connected) {
      const loaded = await this.#startWorker(mutatesLoading ? mutant : NO_MUTANT);
      if (loaded.status !== "passed") return loaded.status;
    }
    return (await this.#send({ path, mutant, maxSteps }, timeoutMs)).status;
  }

  #startWorker(mutant: number): Promise<RunResult> {
    this.#worker = fork(this.#bundle, {
      execArgv: ["--max-old-space-size=1024"],
      env: { ...process.env, TMPDIR: dirname(this.#bundle) },
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    return this.#send({ mutant, maxSteps: BASELINE_MAX_STEPS }, BASELINE_TIMEOUT_MS);
  }

  #stopWorker(): void {
    this.#worker?.kill("SIGKILL");
    this.#worker = undefined;
  }

  #send(request: RunRequest, timeoutMs: number): Promise<RunResult> {
    const worker = this.#worker;
    return new Promise((resolve) => {
      const finish = (result: RunResult): void => {
        clearTimeout(timer);
        worker?.off("message", finish).off("exit", onExit);
        resolve(result);
      };
      const abort = (status: RunResult["status"], error: string): void => {
        this.#stopWorker();
        finish({ status, error, steps: 0, cpuMs: 0, reached: [], tests: [] });
      };
      const onExit = (code: number | null): void =>
        abort("failed", code === ENDLESS_LOOP_EXIT_CODE ? "endless loop" : "the process crashed");
      const timer = setTimeout(() => abort("timeout", "timed out"), timeoutMs);
      worker?.on("message", finish).on("exit", onExit);
      // Sending fails only if the worker has ended, which `onExit` reports.
      worker?.send(request, () => {});
    });
  }
}
