import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runOrFail, seedRangeTests } from "./seeds.ts";

describe("Raft under random faults", () => {
  seedRangeTests("raft", 1, 1);
  describe("with further seeds [slow]", () => seedRangeTests("raft", 2, 20));

  it("produces identical runs for the same seed and different runs for different seeds [slow]", async () => {
    const run = (seed: number): Promise<unknown> =>
      runOrFail({ seed, world: "raft", servers: 3, stormMs: 4_000 });
    const first = await run(7);
    assert.notDeepEqual(await run(8), first);
    assert.deepEqual(await run(7), first);
  });
});
