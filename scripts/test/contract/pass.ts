// Runs the previous release's tests against this build. See test/contract/README.md.
import { chmodSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  EXPECTED_FAILURES,
  type ExpectedFailure,
} from "../../../test/contract/expected-failures.ts";
import { extractOldRelease, PREVIOUS_BUILD } from "../../../test/support/old-builds.ts";
import { isE2eFile, type Job } from "../jobs.ts";
import type { JobResult, TestResult } from "../run-job.ts";
import { findProofError } from "./proof.ts";
import { selectContractFiles } from "./selection.ts";
import { installCurrentBuild } from "./tree.ts";

const LIST_PATH = "test/contract/expected-failures.ts";

/**
 * Returns a job for each file of the contract whose path contains all `words`. `root` must be built.
 * Rejects if the clone lacks the release, or if an expected failure lacks a valid proof or names a
 * file that never runs.
 */
export async function prepareContractJobs(root: string, words: readonly string[]): Promise<Job[]> {
  const tree = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-contract-")));
  process.on("exit", () => rmSync(tree, { recursive: true }));
  // Some tests run the program as another user.
  chmodSync(tree, 0o755);
  await extractOldRelease(PREVIOUS_BUILD, tree);
  for (const { title, proof } of EXPECTED_FAILURES) {
    const error = findProofError(proof, tree);
    if (error !== undefined)
      throw new Error(`Correct the proof of "${title}" in ${LIST_PATH}: ${error}`);
  }
  installCurrentBuild(tree, root);
  const files = await selectContractFiles(tree);
  const stray = EXPECTED_FAILURES.find(({ file }) => !files.includes(file));
  if (stray !== undefined)
    throw new Error(`${stray.file} is not part of the contract. Remove it from ${LIST_PATH}`);
  return files
    .filter((file) => words.every((word) => file.includes(word)))
    .map((file) => ({
      name: `${file}@contract`,
      suite: "contract",
      isBundled: !isE2eFile(file),
      files: [file],
      root: tree,
    }));
}

/**
 * Counts a contract job's expected failures as passed, and adds a failure for each one that did not
 * occur. If `isPartial` is set, a title filter may have left tests out.
 */
export function applyExpectedFailures(
  result: JobResult,
  isPartial: boolean,
  expected: readonly ExpectedFailure[] = EXPECTED_FAILURES,
): JobResult {
  const { job, tests } = result;
  if (job.suite !== "contract") return result;
  const titles = expected.filter(({ file }) => job.files.includes(file)).map(({ title }) => title);
  const judged = tests.map((test): TestResult => {
    const isExpected = test.status === "failed" && titles.includes(test.name);
    return isExpected ? { ...test, status: "passed" } : test;
  });
  const stale = titles.flatMap((name): TestResult[] => {
    const runs = tests.filter((test) => test.name === name);
    const wasFilteredOut = isPartial && runs.length === 0;
    if (wasFilteredOut || runs.some(({ status }) => status !== "passed")) return [];
    const detail = `${LIST_PATH} expects this test to fail, but it ${runs.length === 0 ? "did not run" : "passed"}`;
    return [{ name, status: "failed", detail, durationMs: 0 }];
  });
  return { ...result, tests: [...judged, ...stale] };
}
