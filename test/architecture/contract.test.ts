import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { applyExpectedFailures } from "../../scripts/test/contract/pass.ts";
import { findProofError } from "../../scripts/test/contract/proof.ts";
import type { Job } from "../../scripts/test/jobs.ts";
import type { TestResult } from "../../scripts/test/run-job.ts";
import { ROOT } from "./files.ts";

const JOB: Job = { name: "a", suite: "contract", isBundled: false, files: ["a.test.ts"] };
const EXPECTED = [
  {
    file: "a.test.ts",
    title: "listed",
    wrongResult: "A write was lost",
    proof: { kind: "lost", data: "A key" },
  } as const,
];

function listFailures(
  statuses: Readonly<Record<string, TestResult["status"]>>,
  { job = JOB, isPartial = false } = {},
): string[] {
  const tests = Object.entries(statuses).map(([name, status]) => ({
    name,
    status,
    detail: "",
    durationMs: 0,
  }));
  const result = { job, tests, output: "", wallSeconds: 0, cpuSeconds: 0 };
  const judged = applyExpectedFailures(result, isPartial, EXPECTED).tests;
  return judged.filter(({ status }) => status === "failed").map(({ name }) => name);
}

describe("an expected failure of the contract", () => {
  it("excuses only the test with its title", () => {
    assert.deepEqual(listFailures({ listed: "failed", other: "failed" }), ["other"]);
  });

  it("excuses no test of another file, or of this version", () => {
    const jobs: Job[] = [
      { ...JOB, files: ["b.test.ts"] },
      { ...JOB, suite: "e2e" },
    ];
    for (const job of jobs)
      assert.deepEqual(listFailures({ listed: "failed" }, { job }), ["listed"]);
  });

  it("needs a quote that the release has, or the name of the data", () => {
    const path = "docs/architecture.md";
    const check = (quote: string, at = path) =>
      findProofError({ kind: "manual", path: at, quote }, ROOT);
    assert.equal(check("# Architecture This page"), undefined);
    for (const quote of ["An invented sentence", " "]) assert.match(`${check(quote)}`, /the quote/);
    for (const at of ["docs/none.md", "package.json"])
      assert.match(`${check("a", at)}`, /no manual/);
    assert.match(
      `${findProofError({ kind: "recording", path, quote: "a" }, ROOT)}`,
      /no recording/,
    );
    assert.match(`${findProofError({ kind: "exposed", data: "" }, ROOT)}`, /exposed data/);
  });

  it("is an error once its test passes", () => {
    assert.deepEqual(listFailures({ listed: "passed" }, { isPartial: true }), ["listed"]);
  });

  it("is an error if its test does not run, unless titles are filtered", () => {
    assert.deepEqual(listFailures({ other: "passed" }), ["listed"]);
    assert.deepEqual(listFailures({ other: "passed" }, { isPartial: true }), []);
  });
});
