import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { findCurrentProgram } from "../../test/support/programs.ts";
import { getBundlePath, mapLocations } from "./bundle.ts";
import { sampleCpuSeconds } from "./cpu.ts";
import type { Duration } from "./durations.ts";
import type { Job } from "./jobs.ts";

/**
 * The timeout after which a job is considered hung. It is much longer than any job needs, even on a
 * busy machine.
 */
const JOB_TIMEOUT_MS = 20 * 60_000;
/** Time for the exit handlers of a timed-out job to stop the programs that it started. */
const KILL_DELAY_MS = 30_000;

/**
 * Returns flags for short processes that compete for cores: they collect garbage rarely, and
 * optimize only very hot functions. Otherwise, a third of the CPU time goes to optimization.
 */
const getUnitTestFlags = (nodeVersion = Number.parseInt(process.versions.node, 10)): string[] => [
  "--min-semi-space-size=32",
  "--max-semi-space-size=32",
  "--initial-old-space-size=256",
  "--single-threaded-gc",
  "--no-flush-bytecode",
  "--no-turbo-inlining",
  nodeVersion === 20 ? "--interrupt-budget=1000000" : "--invocation-count-for-turbofan=30000",
  "--disable-warning=ExperimentalWarning",
];

export interface RunOptions {
  readonly root: string;
  readonly bundleDirectory: string;
  readonly namePattern: string | undefined;
}

export interface TestResult {
  readonly name: string;
  readonly status: "passed" | "failed" | "skipped";
  /** The error, or the reason for skipping. */
  readonly detail: string;
  readonly durationMs: number;
}

export interface JobResult extends Duration {
  readonly job: Job;
  readonly tests: readonly TestResult[];
  /** The combined stdout and stderr of the process. */
  readonly output: string;
}

/** Runs the files of a job. A crash or a timeout is reported as a failed test. */
export async function runJob(job: Job, options: RunOptions): Promise<JobResult> {
  const { root, bundleDirectory, namePattern } = options;
  const { name, nodeVersion } = job;
  const node = nodeVersion ? findCurrentProgram(`node${nodeVersion}`, "node") : process.execPath;
  if (node === undefined) {
    const detail = `needs Node ${nodeVersion}, which scripts/peers installs`;
    const tests = [{ name, status: "skipped", detail, durationMs: 0 }] as const;
    return { job, tests, output: "", wallSeconds: 0, cpuSeconds: 0 };
  }
  const started = performance.now();
  const directory = mkdtempSync(join(tmpdir(), "kvorum-test-"));
  const [resultsFile, outputFile] = [join(directory, "results"), join(directory, "output")];
  writeFileSync(resultsFile, "");
  const loader = join(import.meta.dirname, "load.mjs");
  const program = job.isBundled
    ? [...getUnitTestFlags(nodeVersion), loader, getBundlePath(bundleDirectory, job)]
    : ["--import=tsx", ...job.files];
  const args = [
    `--test-reporter=${join(import.meta.dirname, "reporter.mjs")}`,
    `--test-reporter-destination=${resultsFile}`,
    ...(namePattern === undefined ? [] : [`--test-name-pattern=${namePattern}`]),
    ...program,
  ];
  const outputFd = openSync(outputFile, "a");
  const child = spawn(node, args, {
    cwd: root,
    stdio: ["ignore", outputFd, outputFd],
    env: createEnvironment(job, node),
    timeout: JOB_TIMEOUT_MS,
  });
  closeSync(outputFd);
  const stopSampling = sampleCpuSeconds(child.pid ?? 0);
  const killTimer = setTimeout(() => child.kill("SIGKILL"), JOB_TIMEOUT_MS + KILL_DELAY_MS);
  const [code, signal] = await once(child, "exit");
  clearTimeout(killTimer);
  const cpuSeconds = stopSampling();

  const completeLines = mapLocations(readFileSync(resultsFile, "utf8")).split("\n").slice(0, -1);
  const tests = completeLines.map((line): TestResult => JSON.parse(line));
  const output = mapLocations(readFileSync(outputFile, "utf8"));
  rmSync(directory, { recursive: true });
  if (child.killed || (code !== 0 && !tests.some(({ status }) => status === "failed"))) {
    const detail = child.killed ? "timed out" : `exited with ${signal ?? `status ${code}`}`;
    tests.push({ name, status: "failed", detail, durationMs: 0 });
  }
  if (tests.length === 0 && !job.isBundled && namePattern === undefined)
    tests.push({ name, status: "failed", detail: "reported no test", durationMs: 0 });
  return { job, tests, output, cpuSeconds, wallSeconds: (performance.now() - started) / 1000 };
}

/**
 * Extra CA certificates can triple the startup time of Node, and the tests start thousands of
 * processes. Only npm needs them, so they are passed under another name.
 */
function createEnvironment({ suite, nodeVersion }: Job, node: string): NodeJS.ProcessEnv {
  const { NODE_EXTRA_CA_CERTS: KVORUM_TEST_NPM_CA_CERTS, ...inherited } = process.env;
  const otherVersions = nodeVersion !== undefined && {
    PATH: `${dirname(node)}${delimiter}${inherited["PATH"]}`,
    KVORUM_TEST_ENGINE: "old",
  };
  return {
    ...inherited,
    ...otherVersions,
    NODE_OPTIONS: "",
    KVORUM_TEST_SUITE: suite,
    KVORUM_TEST_NPM_CA_CERTS,
  };
}
