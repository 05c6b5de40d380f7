import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { toVolumeNodeRef, type VolumeRow } from "../../../../src/model/workload/index.ts";
import {
  judgeVolumeRequest,
  listRows,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { VolumeSwarm, volume } from "./support/volume-swarm.ts";

/** Copies the record of a task's volume to another node, edits both, and asks to use the volume. */
async function requestUse(
  changes: Record<"local" | "remote", Partial<VolumeRow>>,
): Promise<string> {
  await using swarm = await VolumeSwarm.create();
  swarm.hasImages = false;
  await swarm.deploy("db", { mounts: [volume("data")] });
  await swarm.run(200);
  const [task = assert.fail()] = listRows(swarm.view.tasks);
  const request = { action: "use", taskId: task.id, localName: "data" } as const;
  await judgeVolumeRequest(swarm.context, task.nodeId, request);

  const local = omitStoreMetadata(listRows(swarm.view.volumes)[0] ?? assert.fail());
  const other = listRows(swarm.view.nodes).find(({ id }) => id !== task.nodeId) ?? assert.fail();
  const remote = {
    ...local,
    // This ID sorts first, so a search by slot finds the remote record before the local one.
    id: "0".repeat(local.id.length),
    spec: { ...local.spec, Name: "remote", LocalName: "data" },
    binding: { ...toVolumeNodeRef(other.id, other), index: 1 },
  };
  swarm.write([
    { table: "volumes", seen: undefined, put: { ...local, ...changes.local } },
    { table: "volumes", seen: undefined, put: { ...remote, ...changes.remote } },
  ]);
  return (await judgeVolumeRequest(swarm.context, task.nodeId, request)).kind;
}

describe("a slot that is recorded on another node", () => {
  it("may use a local volume only if that also lists the slot", async () => {
    assert.equal(await requestUse({ local: {}, remote: {} }), "granted");
    assert.equal(await requestUse({ local: { slots: [] }, remote: {} }), "elsewhere");
  });

  it("may use a local volume if the remote one is being deleted", async () => {
    assert.equal(await requestUse({ local: { slots: [] }, remote: { removing: true } }), "granted");
  });
});
