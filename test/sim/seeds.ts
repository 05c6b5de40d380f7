import assert from "node:assert/strict";
import { it } from "node:test";
import { getErrorMessage } from "../../src/lib/util/errors.ts";
import { CaseCoverage } from "./case-coverage.ts";
import { listRuns, type RunGroup } from "./ci-runs.ts";
import { ExemptionTotals } from "./exemption-totals.ts";
import {
  replayCommand,
  runSeed,
  type SeedResult,
  type SeedRun,
  type WorldKind,
} from "./run-seed.ts";

/** Fault injection time per seed. Many short runs cover more scenarios than a few long ones. */
const STORM_MS = 4_000;
/** The number of seeds that one test runs. Grouping seeds keeps the test report short. */
const BATCH = 10;

/** Defines tests that run the seeds from `from` to `to`, inclusive. */
export function seedRangeTests(world: WorldKind, from: number, to: number): void {
  for (let first = from; first <= to; first += BATCH) {
    const last = Math.min(to, first + BATCH - 1);
    it(`maintains its invariants, seeds ${first} to ${last}`, async () => {
      for (let seed = first; seed <= last; seed++)
        await runOrFail({ seed, world, stormMs: STORM_MS });
    });
  }
}

/** Defines a test for each of a group's runs, and one for the cases of their invariants. */
export function runGroupTests(group: RunGroup): void {
  const exemptions = new ExemptionTotals();
  const coverage = new CaseCoverage(async (run) => {
    const result = await runOrFail(run);
    exemptions.add(result);
    return result;
  });
  for (const run of listRuns(group))
    it(`maintains its invariants with ${run.exactly?.join(", ")}`, () => coverage.run(run));
  it("gives each invariant a case to examine", async (t) => {
    await coverage.complete();
    exemptions.print();
    const totals = [...coverage.totals].map((total) => total.join(" "));
    t.diagnostic(`${coverage.extraSeeds} extra seeds; cases: ${totals.join(", ")}`);
  });
}

/** Runs a seed, and adds its replay command to a failure. */
export async function runOrFail(run: SeedRun): Promise<SeedResult> {
  try {
    return await runSeed(run);
  } catch (error) {
    assert.fail(
      `seed ${run.seed}: ${getErrorMessage(error)}\nTo see it again: ${replayCommand(run)}`,
    );
  }
}
