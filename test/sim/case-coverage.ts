import assert from "node:assert/strict";
import type { SeedResult, SeedRun } from "./run-seed.ts";

/** An invariant that finds a case in one seed of four misses this many once in 5,000 times. */
const MAX_EXTRA_SEEDS = 30;
const SEED_STEP = 1_000;

type Execute = (run: SeedRun) => Promise<Pick<SeedResult, "cases">>;

/** Runs seeds, and checks that together they give each of their invariants a case. */
export class CaseCoverage {
  /** The number of cases of each invariant. */
  readonly totals = new Map<string, number>();
  /** The first run that should have exercised each invariant. */
  readonly #firstRuns = new Map<string, SeedRun>();
  readonly #execute: Execute;
  extraSeeds = 0;

  constructor(execute: Execute) {
    this.#execute = execute;
  }

  async run(run: SeedRun): Promise<void> {
    const { cases = {} } = await this.#execute(run);
    for (const [name, count] of Object.entries(cases)) {
      if (!this.#firstRuns.has(name)) this.#firstRuns.set(name, run);
      this.totals.set(name, (this.totals.get(name) ?? 0) + count);
    }
  }

  /**
   * Repeats a run with new seeds while one of its invariants has no case, because any change to the
   * product reshuffles which seed reaches a rare one. Throws if that does not help.
   */
  async complete(): Promise<void> {
    assert.ok(this.totals.size > 0, "no run has passed");
    for (const [name, run] of this.#firstRuns)
      for (let extra = 0; this.totals.get(name) === 0; extra++) {
        assert.ok(extra < MAX_EXTRA_SEEDS, `"${name}" examined nothing in ${extra} more seeds`);
        await this.run({ ...run, seed: run.seed + SEED_STEP * ++this.extraSeeds });
      }
  }
}
