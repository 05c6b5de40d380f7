import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findTestFiles, hasOwnProcess, planCommand, planPass } from "../../scripts/test/jobs.ts";
import {
  findPass,
  PASSES,
  PREFIXES,
  resolvePasses,
  SMOKE_TESTS,
} from "../../scripts/test/passes.ts";
import { listProjectFiles, ROOT, readProjectFile } from "./files.ts";

describe("the test commands", () => {
  const files = ["test/unit/a/b.test.ts", "test/sim/seeds/b.test.ts", "test/e2e/b.test.ts"];
  const plan = (suite: "unit" | "e2e", isFiltered: boolean) =>
    planCommand(files, suite, isFiltered).map((job) => [job.suite, ...job.files]);

  it("omit slow tests and seeds only from an unfiltered npm test", () => {
    assert.deepEqual(plan("unit", false), [["unit", files[0]]]);
    assert.deepEqual(plan("unit", true), [
      ["all", files[0]],
      ["all", files[1]],
    ]);
  });

  it("run only real processes as end-to-end tests", () => {
    assert.deepEqual(plan("e2e", true), [["e2e", files[2]]]);
  });
});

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
      all.filter((file) => !hasOwnProcess(file)),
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
    const added = ["e2e/cluster", "sim/seeds", "e2e/guides", "e2e/other"].map(
      (name) => `test/${name}/a.test.ts`,
    );
    const planned = resolvePasses(["default"]).flatMap((pass) => planPass(added, pass));
    assert.deepEqual(planned.flatMap((job) => job.files).sort(), added.toSorted());
  });

  it("give npm run ok every slow test, the combined simulation and the sample of promises", () => {
    assert.match(JSON.parse(readProjectFile("package.json")).scripts.ok, /test -- --pass unit$/);
    const slowJobs = planPass(files, "unit").filter(({ suite }) => suite === "e2e");
    assert.deepEqual(
      slowJobs.flatMap((job) => job.files).sort(),
      files.filter(
        (file) => !hasOwnProcess(file) || /seeds\/(seeds-recoveries|promises)/.test(file),
      ),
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
