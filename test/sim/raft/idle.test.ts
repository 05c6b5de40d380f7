import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_RAFT_MULTIPLIER } from "../../../src/cluster/raft/limits.ts";
import { getErrorMessage } from "../../../src/lib/util/errors.ts";
import { type FaultProfile, generateFaultProfile } from "../fault-profile.ts";
import { serversFor } from "../run-seed.ts";
import { runRaftWorld } from "./run-world.ts";

const SEEDS = 10;
const STORM_MS = 40_000;
const SAMPLE_INTERVAL_MS = 500;
const CONVERGE_WITHIN_MS = 15_000 * DEFAULT_RAFT_MULTIPLIER;

/** Makes faults rare enough for the leader to become idle, and long enough to depose it. */
function generateSlowProfile(seed: number): FaultProfile {
  const profile = generateFaultProfile(seed);
  const intervals = Object.entries(profile)
    .filter(([name]) => name.endsWith("EveryMs"))
    .map(([name, everyMs]) => [name, everyMs * 10]);
  return {
    ...profile,
    ...Object.fromEntries(intervals),
    partitionMs: [100, 10_000],
    stallMs: [20, 7_500],
  };
}

/** Runs one seed, and returns the number of samples in which a leader was idle. */
async function runIdleSeed(seed: number): Promise<number> {
  const options = {
    seed,
    servers: serversFor(seed),
    weather: generateSlowProfile(seed),
    raftMultiplier: DEFAULT_RAFT_MULTIPLIER,
    thinkMs: 1_500,
  };
  return runRaftWorld(options, async (world) => {
    let idleSamples = 0;
    await world.run(0);
    for (let ms = 0; ms < STORM_MS; ms += SAMPLE_INTERVAL_MS) {
      await world.scheduler.run(SAMPLE_INTERVAL_MS);
      if (world.servers.some(({ node }) => node?.status().heartbeatPostponedMs)) idleSamples++;
    }
    await world.calm();
    await world.untilConverged(CONVERGE_WITHIN_MS);
    return idleSamples;
  });
}

describe("a mostly idle cluster with the default multiplier, under random faults", () => {
  it(`maintains its invariants, seeds 1 to ${SEEDS} [slow]`, async () => {
    let idleSamples = 0;
    for (let seed = 1; seed <= SEEDS; seed++)
      idleSamples += await runIdleSeed(seed).catch((error: unknown) =>
        assert.fail(`seed ${seed}: ${getErrorMessage(error)}`),
      );
    const idleShare = idleSamples / ((SEEDS * STORM_MS) / SAMPLE_INTERVAL_MS);
    assert.ok(idleShare > 0.1, `a leader was idle in only ${idleShare} of the samples`);
  });
});
