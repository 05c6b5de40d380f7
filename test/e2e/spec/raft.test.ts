import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { before, it } from "node:test";
import { checkDirectedRuns } from "../../spec/directed-runs.ts";
import { HAS_QUINT, runSpecification, Specification } from "../../spec/quint.ts";
import { findViolation, recordTrace } from "../../spec/validate.ts";
import { loadEditedModule } from "../../support/edited-module.ts";
import { createDescribe } from "../../support/missing.ts";

const SEEDS = Array.from({ length: 60 }, (_, at) => at + 1);
const RANDOM_RUNS = 25;
/** The other actions use these to assign the variables. */
const HELPER_ACTIONS = ["become", "send"];

/** Bugs to plant in the core, each with the step and the rule at which a trace must be rejected. */
const BUGS = [
  {
    bug: "votes before its sync",
    edit: ["election.ts", ".sendPersisted(from", ".send(from"],
    report: /respond\(.*Vote.*\)\nViolated rule: A response waits until .* on disk\n/,
  },
  {
    bug: "applies its whole log",
    edit: ["core.ts", "upTo: state.commit", "upTo: state.log.lastIndex"],
    report: /apply\(.*\)\nViolated rule: A server applies only committed entries\n/,
  },
  {
    bug: "confirms reads without a quorum",
    edit: ["read-index.ts", "lead.readsConfirmed(state)", "Number.MAX_SAFE_INTEGER"],
    report: /confirmRead\(.*\)\nViolated rule: A majority confirms the leadership/,
  },
] as const;

const describeWithQuint = createDescribe(HAS_QUINT, "Quint, which `npm ci --prefix spec` installs");

describeWithQuint("the Raft specification", () => {
  let specification: Specification;
  before(() => {
    specification = new Specification("traces.qnt");
  });

  it("allows traces of the core in which each of its actions occurs", () => {
    const missing = new Set(specification.actions);
    for (const seed of SEEDS) {
      const trace = recordTrace(seed);
      const violation = findViolation(specification, trace);
      if (violation !== undefined) assert.fail(violation);
      for (const [name] of trace.steps) missing.delete(name);
    }
    assert.deepEqual([...missing], HELPER_ACTIONS);
  });

  for (const { bug, edit, report } of BUGS)
    it(`names the seed, the step and the rule if the core ${bug}`, async () => {
      const [file, correct, wrong] = edit;
      const path = join(import.meta.dirname, "../../../src/cluster/raft/core", file);
      const contents = readFileSync(path, "utf8").replace(correct, wrong);
      const edited = await loadEditedModule<{ recordTrace: typeof recordTrace }>(
        join(import.meta.dirname, "../../spec/validate.ts"),
        { path, contents },
      );
      let violation: string | undefined;
      for (const seed of SEEDS.slice(0, 20))
        violation ??= findViolation(specification, edited.recordTrace(seed));
      assert.match(violation ?? "accepted", /^Seed \d+, step \d+: /);
      assert.match(violation ?? "", report);
    });

  it("violates an invariant if any one of its safety rules is removed", () => {
    assert.deepEqual(checkDirectedRuns().faults, []);
  });

  it("keeps its invariants in random runs that reach each of their observations", () => {
    const { ok, output } = runSpecification("1", RANDOM_RUNS);
    assert.ok(ok, output);
    assert.match(output, /Checked invariants: isSafe/);
    assert.match(output, /was observed in/);
    assert.doesNotMatch(output, /was observed in 0 /);
  });
});
