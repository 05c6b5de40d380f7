import assert from "node:assert/strict";
import { it } from "node:test";
import { runOrFail } from "./seeds.ts";

it("a seed of whole agents runs identically in a new process and after another seed [slow]", async () => {
  const common = { world: "agents", servers: 3, clients: 1, stormMs: 3_000 } as const;
  const featureNames = ["swarm", "acls", "engine", "registrations"];
  const first = await runOrFail({ ...common, seed: 1, featureNames });
  const other = await runOrFail({
    ...common,
    seed: 2,
    featureNames: ["store"],
    without: ["workloads"],
  });
  assert.notEqual(other.traceHash, first.traceHash);
  assert.deepEqual(await runOrFail({ ...common, seed: 1, featureNames }), first);
});
