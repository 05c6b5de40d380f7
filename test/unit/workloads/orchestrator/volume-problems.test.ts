import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import { summarizeWorkloads } from "../../../../src/workloads/orchestrator/overview/summary.ts";
import { type DeployOptions, VolumeSwarm, volume } from "./support/volume-swarm.ts";

const SERVICE: DeployOptions = { mounts: [volume("data")] };
const KINDS = { "a Swarm service": SERVICE, "a project": { ...SERVICE, project: "shop" } };

function listMissing({ view, clock }: VolumeSwarm): readonly string[] {
  return runAllSteps(summarizeWorkloads(view, clock.wall()))
    .problems.filter(({ Code }) => Code === "volume-missing")
    .map(({ Message, Remedies = [] }) => [Message, ...Remedies.map(({ Text }) => Text)].join("; "));
}

describe("the problem volume-missing", () => {
  for (const [kind, options] of Object.entries(KINDS))
    it(`lasts while ${kind} is stopped and its node lacks the data`, async () => {
      await using swarm = await VolumeSwarm.create();
      const scale = async (replicas: number) => {
        await swarm.deploy("db", { ...options, replicas });
        await swarm.run(500);
      };
      await scale(1);
      const host = swarm.hosts("db");
      await scale(0);
      assert.deepEqual(listMissing(swarm), []);

      swarm.disk(host).delete("data");
      await swarm.run(500);
      assert.match(listMissing(swarm).join(), /volume data is missing on node.*adopt --empty data/);
      await scale(1);
      assert.deepEqual(listMissing(swarm), [], "the waiting task has its own problem");
      await scale(0);
      await swarm.control("Volume.Adopt", { targets: ["data"], empty: true });
      await swarm.run(500);
      assert.deepEqual(listMissing(swarm), []);
    });
});
