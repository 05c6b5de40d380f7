// Runs the tests. See test/README.md.
//
//   npm test         [-- [--name PATTERN] [--slowest N] [--pass NAME …] [WORD …]]
//   npm run test:e2e [-- [--name PATTERN] [--slowest N] [--pass NAME …] [WORD …]]
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { buildOldRelease } from "../test/support/old-builds.ts";
import { writeBundles } from "./test/bundle.ts";
import { formatDuration, readDurations } from "./test/durations.ts";
import { explainEmptyRun, OTHER_SUITE_HINTS } from "./test/empty-run.ts";
import { findTestFiles, isE2eFile, planCommand, planPass } from "./test/jobs.ts";
import { REQUIRED_BUILDS, resolvePasses } from "./test/passes.ts";
import { runPool } from "./test/pool.ts";
import { formatRerunCommand } from "./test/rerun.ts";
import { type JobResult, type RunOptions, runJob, type TestResult } from "./test/run-job.ts";

const ROOT = dirname(import.meta.dirname);
const MAX_JOBS = 8;
/** A bundled test that needs dist/ imports this file, directly or through a helper. */
const PROGRAMS_MODULE = join(ROOT, "test/support/programs.ts");

const { values: options, positionals: words } = parseArgs({
  options: {
    e2e: { type: "boolean" },
    pass: { type: "string", multiple: true },
    name: { type: "string" },
    jobs: { type: "string" },
    slowest: { type: "string" },
  },
  allowPositionals: true,
});
const suite = options.e2e ? "e2e" : "unit";
const cores = availableParallelism();
// Unit tests tolerate a busy machine, but the programs of end-to-end tests have real timeouts.
const minJobs = Number(options.jobs ?? Math.min(suite === "e2e" ? cores : cores + 2, MAX_JOBS));
const maxJobs = Number(options.jobs ?? Math.min(2 * cores, MAX_JOBS));

const passes = resolvePasses(options.pass ?? []);
const files = findTestFiles(ROOT).filter((file) => words.every((word) => file.includes(word)));
const isFiltered = words.length > 0 || options.name !== undefined;
const plannedJobs =
  passes.length === 0
    ? planCommand(files, suite, isFiltered)
    : passes.flatMap((pass) => planPass(files, pass));
if (plannedJobs.length === 0) failEmptyRun();
if (!(minJobs >= 1)) {
  console.error("--jobs must be a positive number");
  process.exit(2);
}

const started = performance.now();
// In a filtered run, each test builds the release that it needs.
if (words.length === 0) await buildOldReleases();
const fileCount = new Set(plannedJobs.flatMap((job) => job.files)).size;
console.log(`Running ${fileCount} test files in ${plannedJobs.length} jobs`);

const bundleDirectory = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-bundles-")));
process.on("exit", () => rmSync(bundleDirectory, { recursive: true }));
process.on("SIGINT", () => process.exit(130));
const bundledJobs = plannedJobs.filter(({ isBundled }) => isBundled);
const sources = await writeBundles(ROOT, bundledJobs, bundleDirectory);
if (bundledJobs.length < plannedJobs.length || sources.has(PROGRAMS_MODULE)) ensureBuilt();

const runOptions: RunOptions = { root: ROOT, bundleDirectory, namePattern: options.name };
const results: JobResult[] = [];
await runPool(plannedJobs, { cores, minJobs, maxJobs, durations: readDurations() }, async (job) => {
  const result = await runJob(job, runOptions);
  results.push(result);
  printJob(result, `[${results.length}/${plannedJobs.length}]`);
});
if (results.every(({ tests }) => tests.length === 0)) failEmptyRun();
if (options.slowest !== undefined) printSlowestTests(Number(options.slowest));
if (words.length > 0 && passes.length === 0) printOtherSuite();
process.exitCode = printSummary() ? 0 : 1;

function failEmptyRun(): never {
  console.error(explainEmptyRun(ROOT, files, { suite, words, namePattern: options.name }));
  process.exit(2);
}

function printOtherSuite(): void {
  const { length } = files.filter((file) => isE2eFile(file) !== (suite === "e2e"));
  if (length > 0)
    console.log(
      `\nOther files that match: ${length}. ${OTHER_SUITE_HINTS[suite]} ${words.join(" ")}`,
    );
}

function ensureBuilt(): void {
  const script = join(ROOT, "scripts/build/ensure-installed.mjs");
  if (spawnSync(process.execPath, [script], { stdio: "inherit" }).status !== 0) process.exit(1);
}

async function buildOldReleases(): Promise<void> {
  const queue = new Set(passes.flatMap((pass) => REQUIRED_BUILDS[pass] ?? [])).values();
  const work = async (): Promise<void> => {
    for (const build of queue) {
      console.log(`Preparing the ${build} build`);
      await buildOldRelease(build);
    }
  };
  await Promise.all(Array.from({ length: minJobs }, work));
}

function printJob(result: JobResult, progress: string): void {
  const { job, tests, output } = result;
  const failures = select([result], "failed");
  const status = failures.length === 0 ? "ok  " : "FAIL";
  console.log(
    `${status} ${progress} ${job.name} (${tests.length} tests, ${formatDuration(result)})`,
  );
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
    const tests = skipped.filter(({ detail }) => detail === reason);
    console.log(`SKIPPED ${tests.length}: ${reason}`);
    for (const { name } of tests) console.log(`  ${name}`);
  }
  for (const result of results) {
    for (const { name } of select([result], "failed")) {
      console.log(`FAILED ${result.job.name}: ${name}`);
      console.log(`  To repeat it: ${formatRerunCommand(result.job, name)}`);
    }
  }
  const hasForbiddenSkips = skipped.length > 0 && process.env["KVORUM_TEST_COMPLETE"] === "1";
  if (hasForbiddenSkips) console.log("KVORUM_TEST_COMPLETE=1 does not allow skipped tests");

  const counts = `${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`;
  console.log(`${suite}: ${counts}`);
  const countsFile = process.env["KVORUM_TEST_COUNTS"];
  if (countsFile !== undefined) appendFileSync(countsFile, `${counts}\n`);
  return failed.length === 0 && !hasForbiddenSkips;
}

function select(jobs: readonly JobResult[], status: TestResult["status"]): TestResult[] {
  return jobs.flatMap(({ tests }) => tests.filter((test) => test.status === status));
}
