// Runs the tests. See test/README.md.
//
//   npm test         [-- [--name PATTERN] [--slowest N] [WORD …]]
//   npm run test:e2e [-- [--name PATTERN] [--slowest N] [--minutes N] [--smoke] [WORD …]]
import { appendFileSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { writeBundles } from "./test/bundle.ts";
import {
  findTestFiles,
  isDeferrable,
  isE2eFile,
  type Job,
  planJobs,
  SMOKE_TESTS,
} from "./test/jobs.ts";
import { type JobResult, type RunOptions, runJob, type TestResult } from "./test/run-job.ts";

const ROOT = dirname(import.meta.dirname);

const { values: options, positionals: words } = parseArgs({
  options: {
    e2e: { type: "boolean" },
    smoke: { type: "boolean" },
    name: { type: "string" },
    jobs: { type: "string" },
    minutes: { type: "string" },
    slowest: { type: "string" },
  },
  allowPositionals: true,
});
const suite = options.e2e ? "e2e" : "unit";
// Run more jobs than there are cores, because jobs spend some time waiting for timers, disks and
// other processes. End-to-end jobs get only one more, because their programs have real timeouts.
const extraJobs = suite === "e2e" ? 1 : 2;
const concurrency = Number(options.jobs ?? Math.min(availableParallelism() + extraJobs, 8));

// The e2e suite loads the unit test files too, for their slow tests.
const files = findTestFiles(ROOT).filter(
  (file) =>
    (suite === "e2e" || !isE2eFile(file)) &&
    words.every((word) => file.includes(word)) &&
    (!options.smoke || SMOKE_TESTS.some((prefix) => file.startsWith(prefix))),
);
if (files.length === 0 || !(concurrency >= 1)) {
  const problem = `No ${suite} test file has all of these in its path: ${words.join(" ")}`;
  console.error(files.length === 0 ? problem : "--jobs must be a positive number");
  process.exit(2);
}

const started = performance.now();
const plannedJobs = planJobs(files);
const deadline = started + Number(options.minutes ?? Number.POSITIVE_INFINITY) * 60_000;
if (options.minutes !== undefined)
  plannedJobs.sort((a, b) => Number(isDeferrable(a)) - Number(isDeferrable(b)));
console.log(`Running ${files.length} test files in ${plannedJobs.length} jobs`);

const bundleDirectory = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-bundles-")));
process.on("exit", () => rmSync(bundleDirectory, { recursive: true }));
process.on("SIGINT", () => process.exit(130));
const bundledJobs = plannedJobs.filter(({ isBundled }) => isBundled);
await writeBundles(ROOT, bundledJobs, bundleDirectory);

const runOptions: RunOptions = { root: ROOT, suite, bundleDirectory, namePattern: options.name };
const results = await runJobs(
  plannedJobs,
  concurrency,
  (job) => isDeferrable(job) && performance.now() > deadline,
);
const flaky: string[] = [];
if (suite === "e2e" && process.env["CI"] === "true") await retryFailedJobs();
if (options.slowest !== undefined) printSlowestTests(Number(options.slowest));
process.exitCode = printSummary() ? 0 : 1;

async function runJobs(
  jobs: readonly Job[],
  limit: number,
  isTooLate?: (job: Job) => boolean,
): Promise<JobResult[]> {
  const finished: JobResult[] = [];
  const queue = jobs.values();
  const work = async (): Promise<void> => {
    for (const job of queue) {
      if (isTooLate?.(job)) continue;
      const result = await runJob(job, runOptions);
      finished.push(result);
      printJob(result, `[${finished.length}/${jobs.length}]`);
    }
  };
  await Promise.all(Array.from({ length: limit }, work));
  return finished;
}

/**
 * Reruns each failed job once, with no other jobs running. Tests that pass on the rerun are
 * reported as flaky.
 */
async function retryFailedJobs(): Promise<void> {
  for (const [at, first] of results.entries()) {
    const failures = select([first], "failed");
    if (failures.length === 0) continue;
    console.log(`Retrying ${first.job.name}`);
    const [second = first] = await runJobs([first.job], 1);
    results[at] = second;
    // Stop retrying if a job fails twice. The run has then failed, and more retries would only
    // delay the report.
    if (select([second], "failed").length > 0) return;
    flaky.push(...failures.map(({ name }) => `${first.job.name}: ${name}`));
  }
}

function printJob(result: JobResult, progress: string): void {
  const { job, tests, output, seconds } = result;
  const failures = select([result], "failed");
  const status = failures.length === 0 ? "ok  " : "FAIL";
  console.log(`${status} ${progress} ${job.name} (${tests.length} tests, ${seconds.toFixed(1)} s)`);
  for (const { name, detail } of failures) {
    console.log(`\n  FAILED: ${name}\n${detail.replace(/^/gm, "    ")}\n`);
  }
  // Agents log the faults that unit tests provoke, which matters only if a test fails.
  const showsOutput = failures.length > 0 || !job.isBundled;
  if (showsOutput && output !== "") console.log(output.trimEnd().replace(/^/gm, "  | "));
}

function printSlowestTests(count: number): void {
  const all = results.flatMap(({ job, tests }) => tests.map((test) => ({ job, ...test })));
  all.sort((a, b) => b.durationMs - a.durationMs);
  console.log("\nSlowest tests:");
  for (const { job, name, durationMs } of all.slice(0, count)) {
    console.log(`${durationMs.toFixed(0).padStart(7)} ms  ${job.name}: ${name}`);
  }
}

/** Returns whether the run succeeded. */
function printSummary(): boolean {
  const [passed, failed, skipped] = [
    select(results, "passed"),
    select(results, "failed"),
    select(results, "skipped"),
  ];
  console.log(`\nFinished in ${((performance.now() - started) / 1000).toFixed(0)} s`);
  for (const reason of new Set(skipped.map(({ detail }) => detail))) {
    const count = skipped.filter(({ detail }) => detail === reason).length;
    console.log(`SKIPPED ${count}: ${reason}`);
  }
  const omitted = plannedJobs.filter((job) => !results.some((result) => result.job === job));
  for (const { name } of omitted) console.log(`NOT RUN within --minutes: ${name}`);
  for (const test of flaky) console.log(`FLAKY ${test}`);
  for (const result of results) {
    for (const { name } of select([result], "failed")) {
      console.log(`FAILED ${result.job.name}: ${name}`);
    }
  }
  const hasForbiddenSkips = skipped.length > 0 && process.env["KVORUM_TEST_COMPLETE"] === "1";
  if (hasForbiddenSkips) console.log("KVORUM_TEST_COMPLETE=1 does not allow skipped tests");

  const skipCount = skipped.length + omitted.length;
  const counts = `${passed.length} passed, ${failed.length} failed, ${skipCount} skipped`;
  console.log(`${suite}: ${counts}`);
  const countsFile = process.env["KVORUM_TEST_COUNTS"];
  if (countsFile !== undefined) appendFileSync(countsFile, `${counts}\n`);
  return failed.length === 0 && !hasForbiddenSkips;
}

function select(jobs: readonly JobResult[], status: TestResult["status"]): TestResult[] {
  return jobs.flatMap(({ tests }) => tests.filter((test) => test.status === status));
}
