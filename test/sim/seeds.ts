import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getErrorMessage } from "../../src/lib/util/errors.ts";
import { replayCommand, runSeed, type SeedRun, type WorldKind } from "./run-seed.ts";

/** Fault injection time per seed. Many short runs cover more scenarios than a few long ones. */
const STORM_MS = 4_000;
/**
 * The number of seeds that each simulation runs. The world of agents runs fewer seeds
 * because it is several times slower than the Raft-only simulation.
 */
const SEEDS = { raft: 60, agents: 1 } as const;
/** The number of seeds that one test runs. Grouping seeds keeps the test report short. */
const BATCH = 10;

/**
 * Defines the tests of one simulation: a range of seeds, and a replay. Call it from
 * separate files so that simulations run in parallel.
 */
export function seedTests(world: keyof typeof SEEDS): void {
  describe(`a cluster under random faults (${world})`, () => {
    seedRangeTests(world, 1, SEEDS[world]);

    it("produces identical runs for the same seed and different runs for different seeds", async () => {
      const run = (seed: number): Promise<unknown> =>
        runSeed({ seed, world, servers: 3, stormMs: STORM_MS });
      const first = await run(7);
      assert.notDeepEqual(await run(8), first);
      assert.deepEqual(await run(7), first);
    });
  });
}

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

async function runOrFail(run: SeedRun): Promise<void> {
  try {
    await runSeed(run);
  } catch (error) {
    assert.fail(
      `seed ${run.seed}: ${getErrorMessage(error)}\nTo see it again: ${replayCommand(run)}`,
    );
  }
}
