import assert from "node:assert/strict";
import { it } from "node:test";
import { runScenario } from "./scenario.ts";

it("the front ends deploy their workloads identically in two runs of a seed [slow]", async () => {
  const featureNames = ["workloads", "front-ends", "compose", "kubernetes"];
  const hashes: number[] = [];
  while (hashes.length < 2)
    await runScenario(
      { seed: 202_013, servers: 1, clients: 0, featureNames },
      async ({ scheduler }) => {
        await scheduler.sleep(1_000);
        hashes.push(scheduler.traceHash);
      },
    );
  assert.equal(hashes[0], hashes[1]);
});
