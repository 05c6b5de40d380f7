import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runInSandbox } from "../sandbox/sandbox.ts";
import { planPlainCluster } from "./scenario.ts";

const SEED = 1;

/** Compacts the log in many batches on a slow disk, and returns the number of reported stalls. */
async function countStalls(latencyMs: number): Promise<number> {
  const lines: string[] = [];
  const onLine = (line: string) => void lines.push(line);
  await runInSandbox({ seed: SEED, onLine }, async ({ AgentWorld }, sandbox) => {
    const plan = { ...planPlainCluster(SEED, ["small-batches"]), servers: 1, clients: 0 };
    const world = new AgentWorld(sandbox, plan);
    await world.form();
    await world.drive("scenario", async () => {
      const agent = world.getAgent(0);
      const write = () => agent.http("PUT", "/v1/kv/key", { body: "value" });
      const isSnapshot = (line: string) => line.includes("Snapshot stored");
      // The first snapshot can leave the whole log in place, as its trailing entries.
      while (lines.filter(isSnapshot).length < 2) await write();
      agent.disk.slowMs = latencyMs;
      // A write completes only after the compaction.
      const startedMs = world.scheduler.now;
      await write();
      assert.ok(world.scheduler.now - startedMs > 2_000, "the compaction was too short");
    });
  });
  return lines.filter((line) => line.includes("Disk write is stalled")).length;
}

describe("a log compaction that takes seconds", () => {
  it("is not a disk stall while its batches complete in time [slow]", async () => {
    assert.equal(await countStalls(300), 0);
  });

  it("is a disk stall if one batch takes too long [slow]", async () => {
    assert.notEqual(await countStalls(3_000), 0);
  });
});
