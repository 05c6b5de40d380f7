import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { formatRow, planTable, runChain } from "../promise-table.ts";
import { runInSandbox } from "../sandbox/sandbox.ts";

const SEED = 1;

const runs = await planTable({ seed: SEED, coverage: "sample" });

describe("a sample of the table of promises", () => {
  const confirmed = new Set<string>();

  for (const kind of new Set(runs.map((run) => run.kind)))
    it(`keeps all promises through some events, in a cluster of the kind ${kind}`, async () => {
      const failures: string[] = [];
      for (const run of runs.filter((each) => each.kind === kind))
        for (const name of await runChain(run, (row) => failures.push(formatRow(row))))
          confirmed.add(name);
      assert.ok(failures.length === 0, failures.join("\n"));
    });

  it("has confirmed every promise", () =>
    runInSandbox({ seed: SEED, reusesModules: true }, async ({ selectPromises }) => {
      const unconfirmed = selectPromises()
        .map(({ name }) => name)
        .filter((name) => !confirmed.has(name));
      assert.deepEqual(unconfirmed, []);
    }));
});
