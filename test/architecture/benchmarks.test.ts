import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { replaceFigures } from "../../scripts/bench/readme-table.ts";
import type { BenchResult } from "../../scripts/bench/results.ts";
import { combineRuns, renderTable } from "../../scripts/bench/runs.ts";
import { listProjectFiles, parseImports, readProjectFile } from "./files.ts";

function createRun(ours: readonly number[], theirs: readonly number[]): readonly BenchResult[] {
  return [{ name: "Put", unit: "ms", better: "less", ours, theirs, etcd: [] }];
}

function renderRow(...runs: readonly (readonly BenchResult[])[]): string | undefined {
  return renderTable(combineRuns(runs)).split("\n")[2];
}

describe("a published ratio", () => {
  it("is the median of the runs' ratios, with their range", () => {
    const row = renderRow(createRun([1, 2, 90], [1]), createRun([9], [3]), createRun([4], [8]));
    assert.equal(row, "| Put | 4.00 ms | 3.00 ms | **2.00** (0.50–3.00) |");
  });

  it("has no range after a single run of several rounds", () => {
    assert.equal(renderRow(createRun([1, 2, 3], [4, 4, 4])), "| Put | 2.00 ms | 4.00 ms | 0.50 |");
  });

  it("is refused if a run lacks the measurement", () => {
    assert.throws(() => renderRow(createRun([1], [1]), createRun([1], [])), /missing from some/);
  });
});

describe("the README's figures", () => {
  const CPU_ROW = "| An ordinary day, six agents: CPU time | 9% | 10% | 0.90 |";
  const MEMORY_ROW = "| An ordinary day, six agents: memory | 7 MiB | 5 MiB | **1.40** |";

  /** Returns the README's block if the day has these lines, and all else is from Kvorum 1.0.0. */
  function renderWithDay(...lines: readonly string[]): string {
    const page = readProjectFile("docs/reference/benchmarks.md")
      .replaceAll(/Kvorum v[\d.]*\d/g, "Kvorum v1.0.0")
      .replace(/(?<=bench:day:begin -->).*(?=<!-- bench:day:end)/s, ["", ...lines, ""].join("\n"));
    return replaceFigures("<!-- figures:begin -->\n<!-- figures:end -->", page);
  }

  it("start with the ordinary day, and name one version if all rows share it", () => {
    const block = renderWithDay("- Kvorum v1.0.0", CPU_ROW, MEMORY_ROW);
    assert.ok(block.includes(`--- |\n${CPU_ROW} – | – |\n${MEMORY_ROW} – | – |\n`), block);
    assert.match(block, /^Measured with Kvorum v1\.0\.0, Consul/m);
  });

  it("name the version of each row after one section was measured again", () => {
    const block = renderWithDay("- Kvorum v2.0.0 and Consul v1.8.7", CPU_ROW, MEMORY_ROW);
    assert.match(block, /^Rows 1–2 were measured with Kvorum v2\.0\.0 and Consul v1\.8\.7\.$/m);
    assert.match(block, /^Rows 3–\d+ were measured with Kvorum v1\.0\.0, Consul/m);
  });

  it("are refused if a table lacks a row", () => {
    assert.throws(() => renderWithDay("- Kvorum v1.0.0", CPU_ROW), /needs the measurement/);
  });
});

describe("the benchmarks", () => {
  it("import no test code outside test/support", () => {
    const imports = listProjectFiles()
      .filter((path) => /^scripts\/bench.*\.ts$/.test(path))
      .flatMap((path) => parseImports(readProjectFile(path)).map((name) => `${path}: ${name}`));
    assert.deepEqual(
      imports.filter((line) => /\/test\/(?!support\/)/.test(line)),
      [],
    );
  });
});
