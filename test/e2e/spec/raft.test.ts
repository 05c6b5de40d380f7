import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { before, it } from "node:test";
import { HAS_QUINT, runSpecification, Specification } from "../../spec/quint.ts";
import { findViolation, recordTrace } from "../../spec/validate.ts";
import { loadEditedModule } from "../../support/edited-module.ts";
import { createDescribe } from "../../support/missing.ts";

const SEEDS = Array.from({ length: 60 }, (_, at) => at + 1);
const RANDOM_RUNS = 25;
/** The other actions use these to assign the variables. */
const HELPER_ACTIONS = ["become", "send"];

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

  it("names the seed, the step and the rule if the core votes before its sync", async () => {
    const path = join(import.meta.dirname, "../../../src/cluster/raft/core/election.ts");
    const contents = readFileSync(path, "utf8").replace(".sendPersisted(from", ".send(from");
    const edited = await loadEditedModule<{ recordTrace: typeof recordTrace }>(
      join(import.meta.dirname, "../../spec/validate.ts"),
      { path, contents },
    );
    assert.match(
      findViolation(specification, edited.recordTrace(1)) ?? "accepted",
      /^Seed 1, step \d+: respond\(.*Vote.*\)\nViolated rule: A response waits until .* on disk\n/,
    );
  });

  it("keeps its invariants in random runs that reach each of their observations", () => {
    const { ok, output } = runSpecification("1", RANDOM_RUNS);
    assert.ok(ok, output);
    assert.match(output, /Checked invariants: isSafe/);
    assert.match(output, /was observed in/);
    assert.doesNotMatch(output, /was observed in 0 /);
  });
});
