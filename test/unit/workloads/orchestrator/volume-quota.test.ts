import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { exhaustQuota } from "./kubernetes/exhaust-quota.ts";
import { VolumeSwarm, volume } from "./support/volume-swarm.ts";

/** Returns a swarm whose only task has a node, and is about to create its volume. */
async function createStartingSwarm(): Promise<VolumeSwarm> {
  const swarm = await VolumeSwarm.create();
  swarm.hasImages = false;
  await swarm.deploy("db", { mounts: [volume("data")] });
  await swarm.run(200);
  swarm.hasImages = true;
  return swarm;
}

function listDataStates({ view }: VolumeSwarm): readonly unknown[] {
  return listRows(view.volumes).map(({ data }) => data);
}

describe("a volume whose task starts in a full store", () => {
  it("is recorded in the reserve, while a large service waits for room [slow]", async () => {
    await using swarm = await createStartingSwarm();
    await using _quota = exhaustQuota(swarm, 1.06);
    swarm.addService("large", { Mode: { Replicated: { Replicas: 500 } } });
    await swarm.run(1000);
    assert.ok(swarm.tasks("large").length < 500);
    assert.deepEqual(listDataStates(swarm), ["required"]);
  });

  it("is recorded once there is room, if the reserve was used up", async () => {
    await using swarm = await createStartingSwarm();
    {
      await using _quota = exhaustQuota(swarm);
      await swarm.run(1000);
      assert.deepEqual(listDataStates(swarm), []);
    }
    await swarm.run(15_000);
    assert.deepEqual(listDataStates(swarm), ["required"]);
  });
});
