import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CaseCoverage } from "./case-coverage.ts";
import { listRuns, RUN_GROUPS } from "./ci-runs.ts";
import { runInSandbox } from "./sandbox/sandbox.ts";

describe("the seeds of CI", () => {
  it("cover every choice, fault, feature and invariant [slow]", () =>
    runInSandbox({ seed: 1 }, async (modules) => {
      const { FEATURES, chooseFeatures, listChoices, listInvariants, readCases } = modules;
      const choices = new Set(listChoices(FEATURES).map(({ name }) => name));
      const invariants = new Set(listInvariants());
      for (const run of RUN_GROUPS.flatMap(listRuns)) {
        const chosen = chooseFeatures(run, FEATURES);
        for (const name of run.exactly ?? [])
          assert.ok(chosen.has(name), `${name} conflicts with another of ${run.exactly}`);
        for (const name of chosen) choices.delete(name);
        for (const name of Object.keys(readCases(chosen))) invariants.delete(name);
      }
      const missing = [...choices, ...invariants];
      assert.deepEqual(missing, [], `No run in test/sim/ci-runs.ts covers ${missing.join(", ")}`);
    }));

  it("continue with new seeds until a rare invariant has a case", async () => {
    const coverage = new CaseCoverage(async ({ seed }) => ({
      cases: { rare: Number(seed > 3_000) },
    }));
    await coverage.run({ world: "agents", seed: 1 });
    await coverage.complete();
    assert.equal(coverage.extraSeeds, 3);
  });

  it("fail if an invariant never has a case", async () => {
    const coverage = new CaseCoverage(async () => ({ cases: { busy: 1, idle: 0 } }));
    await coverage.run({ world: "agents", seed: 1 });
    await assert.rejects(coverage.complete(), /"idle" examined nothing/);
  });
});
