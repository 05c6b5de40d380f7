import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findTestFiles, isE2eFile, planPass } from "../../scripts/test/jobs.ts";
import {
  findPass,
  PASSES,
  PREFIXES,
  resolvePasses,
  SMOKE_TESTS,
} from "../../scripts/test/passes.ts";
import { listProjectFiles, ROOT, readProjectFile } from "./files.ts";

describe("the passes of CI", () => {
  const files = findTestFiles(ROOT);
  const jobs = PASSES.flatMap((pass) => planPass(files, pass));

  it("run every test file of the project exactly once in each of its suites", () => {
    const listFiles = (suite: string): string[] =>
      jobs.flatMap((job) => (job.suite === suite && !job.nodeVersion ? job.files : [])).sort();
    const all = listProjectFiles().filter((file) =>
      /^(src|scripts|test)\/.*\.test\.\w+$/.test(file),
    );
    assert.deepEqual(listFiles("e2e"), all);
    assert.deepEqual(
      listFiles("unit"),
      all.filter((file) => !isE2eFile(file)),
    );
  });

  it("name each job differently, because a job's bundle has its name", () => {
    assert.equal(new Set(jobs.map(({ name }) => name)).size, jobs.length);
  });

  it("have no rule that selects nothing", () => {
    for (const [pass, prefixes] of PREFIXES)
      for (const prefix of prefixes)
        assert(
          files.some((file) => file.startsWith(prefix) && findPass(file) === pass),
          prefix,
        );
    for (const prefix of SMOKE_TESTS)
      assert(
        files.some((file) => file.startsWith(prefix)),
        prefix,
      );
  });

  it("run new cluster tests, simulations and guides by default", () => {
    const added = ["cluster", "sim", "guides", "other"].map((name) => `test/e2e/${name}/a.test.ts`);
    const planned = resolvePasses(["default"]).flatMap((pass) => planPass(added, pass));
    assert.deepEqual(planned.flatMap((job) => job.files).sort(), added.toSorted());
  });

  it("give npm run ok every slow test, and the simulation of the combined mechanisms", () => {
    assert.match(JSON.parse(readProjectFile("package.json")).scripts.ok, /test -- --pass unit$/);
    const slowJobs = planPass(files, "unit").filter(({ suite }) => suite === "e2e");
    assert.deepEqual(
      slowJobs.flatMap((job) => job.files).sort(),
      files.filter((file) => !isE2eFile(file) || file.includes("sim/seeds-recoveries")),
    );
  });

  it("are divided between the default and extended groups", () => {
    assert.deepEqual([...resolvePasses(["default"]), ...resolvePasses(["extended"])], PASSES);
  });

  it("reject an unknown name", () => {
    assert.throws(() => resolvePasses(["store", "stor"]), /Unknown pass "stor"/);
  });

  it("all run in the GitHub workflow", () => {
    const matrix = /pass: \[(.*)\]/.exec(readProjectFile(".github/workflows/ci.yml"))?.[1] ?? "";
    assert.deepEqual(resolvePasses(matrix.split(", ")), PASSES);
  });
});
