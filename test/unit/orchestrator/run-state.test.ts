import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RunStateChange, TaskRow } from "../../../src/model/workload/index.ts";
import { listRows } from "../../../src/orchestrator/control/index.ts";
import { VolumeSwarm } from "./support/volume-swarm.ts";

const WEB = { project: "shop", replicas: 2, order: "start-first" } as const;

async function startSwarm(): Promise<VolumeSwarm> {
  const swarm = await VolumeSwarm.create();
  await swarm.deploy("web", WEB);
  await swarm.run(500);
  return swarm;
}

async function change(swarm: VolumeSwarm, action: RunStateChange["action"]): Promise<void> {
  await swarm.control("Service.SetRunState", { change: { serviceIds: ["web"], action } });
  await swarm.run(1000);
}

function listRunning({ view }: VolumeSwarm): TaskRow[] {
  return listRows(view.tasks)
    .filter(({ status }) => status.state === "running")
    .sort((a, b) => a.slot - b.slot);
}

describe("Service.SetRunState", () => {
  for (const actions of [["stop", "start"], ["restart"]] as const)
    it(`resumes each replica on its node after ${actions.join(" and ")}`, async () => {
      await using swarm = await startSwarm();
      const before = listRunning(swarm);
      assert.equal(before.length, 2);
      for (const action of actions) {
        await change(swarm, action);
        assert.equal(listRunning(swarm).length, action === "stop" ? 0 : 2);
      }
      assert.deepEqual(
        listRunning(swarm).map(({ resumes, nodeId }) => [resumes, nodeId]),
        before.map(({ id, nodeId }) => [id, nodeId]),
      );
      assert.deepEqual(listRows(swarm.view.services)[0]?.versions, []);
    });

  it("leaves running replicas alone on start", async () => {
    await using swarm = await startSwarm();
    const before = listRunning(swarm);
    await change(swarm, "start");
    assert.deepEqual(listRunning(swarm), before);
  });

  it("starts from the image if the spec has changed since the stop", async () => {
    await using swarm = await startSwarm();
    await change(swarm, "stop");
    await swarm.deploy("web", { ...WEB, image: "app:2" });
    await swarm.run(1000);
    assert.deepEqual(
      listRunning(swarm).map(({ resumes }) => resumes),
      [undefined, undefined],
    );
  });
});
