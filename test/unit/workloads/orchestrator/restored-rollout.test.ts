import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { FakeSwarm } from "./support/fake-swarm.ts";
import {
  budget,
  createSwarm,
  listActive,
  listImagesBySlot,
  replicas,
  template,
} from "./support/workloads.ts";

const LOSSES: Readonly<Record<string, (swarm: FakeSwarm, nodeId: string) => void>> = {
  "is down": (swarm, nodeId) => swarm.setMemberStatus(nodeId, "failed"),
  "was removed": (swarm, nodeId) =>
    swarm.write([{ table: "nodes", seen: undefined, delete: nodeId }]),
};

describe("a restore of a paused rollout", () => {
  for (const [loss, lose] of Object.entries(LOSSES))
    it(`keeps the revision of a replica whose node ${loss}`, async () => {
      await using swarm = createSwarm(2);
      swarm.raiseVersion();
      swarm.addService("app", {
        ...replicas(2),
        TaskTemplate: template(),
        UpdateConfig: budget(0, 1),
      });
      await swarm.run(1_000);
      swarm.setImage("app", "broken");
      await swarm.run(1_000);
      swarm.setService("app", { UpdateConfig: { ...budget(0, 1), Paused: true } });
      await swarm.run(500);
      assert.deepEqual(listImagesBySlot(swarm, "app"), ["app:1", "broken"]);
      const { nodeId } = listActive(swarm, "app").find(({ slot }) => slot === 1) ?? assert.fail();
      const backup = Buffer.concat([...swarm.store.snapshot().chunks()]);

      swarm.removeService("app");
      await swarm.run(1_000);
      lose(swarm, nodeId);
      await swarm.run(15_000);
      swarm.restore(backup);
      await swarm.run(2_000);
      assert.deepEqual(listImagesBySlot(swarm, "app"), ["app:1", "broken"]);
    });
});
