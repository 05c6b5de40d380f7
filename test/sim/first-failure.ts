import { SimFailure } from "./engine/scheduler.ts";
import type { RaftWorldOptions } from "./raft/raft-world.ts";
import { runRaftWorld } from "./raft/run-world.ts";

const CONVERGE_WITHIN_MS = 30_000;

/**
 * Runs consecutive seeds, starting at 1, and returns the first invariant violation or `undefined`.
 * Errors that are not violations are rethrown.
 */
export async function firstFailure(plan: {
  readonly seeds: number;
  readonly stormMs: number;
  readonly world: (seed: number) => RaftWorldOptions;
}): Promise<SimFailure | undefined> {
  for (let seed = 1; seed <= plan.seeds; seed++) {
    try {
      await runRaftWorld(plan.world(seed), async (world) => {
        await world.run(plan.stormMs);
        await world.calm();
        await world.untilConverged(CONVERGE_WITHIN_MS);
      });
    } catch (error) {
      if (error instanceof SimFailure) return error;
      throw error;
    }
  }
  return undefined;
}
