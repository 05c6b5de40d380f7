import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_ENTRY_SPEC_BYTES } from "../../../../src/workloads/orchestrator/limits.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import { addVolume, budget, listActive, template } from "./support/workloads.ts";

const VOLUMES = [{ Name: "data", Persistent: { Name: "data" } }];
const LARGE_ENV = [`PADDING=${"x".repeat(MAX_ENTRY_SPEC_BYTES)}`];

describe("a pending task with an identity is replaced only once its stop is stored", () => {
  for (const [condition, Volumes, Env] of [
    ["without volumes", [], []],
    ["if the plan binds a volume", VOLUMES, []],
    ["if the plan needs several log entries", [], LARGE_ENV],
    ["if the plan binds a volume and needs several log entries", VOLUMES, LARGE_ENV],
  ] as const)
    it(condition, async () => {
      let conflictingId: string | undefined;
      let maxActive = 0;
      await using swarm: FakeSwarm = new FakeSwarm({
        tamper: (changes) => {
          if (swarm.view.services.size > 0)
            maxActive = Math.max(maxActive, listActive(swarm, "db").length);
          return changes.map((change) => {
            if (("put" in change ? change.put.id : change.delete) !== conflictingId) return change;
            conflictingId = undefined;
            return { ...change, seen: 1 };
          });
        },
      });
      swarm.addCluster();
      swarm.addNode("n1");
      addVolume(swarm, "data");
      swarm.addService("db", {
        Identity: "ordered",
        UpdateConfig: budget(0, 1),
        TaskTemplate: template({
          ContainerSpec: { Image: "app:1", Env },
          Volumes,
          Placement: { Constraints: ["node.hostname==missing"] },
        }),
      });
      await swarm.run(5_000);
      const pending = swarm.tasks("db")[0] ?? assert.fail();
      assert.equal(pending.status.state, "pending");

      conflictingId = pending.id;
      const ContainerSpec = { Image: "app:2", Env };
      swarm.setService("db", { TaskTemplate: template({ ContainerSpec, Volumes }) });
      await swarm.run(5_000);

      assert.equal(conflictingId, undefined, "the stop has conflicted");
      assert.equal(maxActive, 1);
      assert.deepEqual(swarm.images("db"), ["app:2"]);
      assert.equal(swarm.view.tasks.get(pending.id), undefined);
    });
});
