import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ApplyRequest } from "../../../../src/model/workload/index.ts";
import { readNamespace } from "../../../../src/server/workloads/endpoints/namespace.ts";
import { planComposeDeployment } from "../../../../src/workloads/api/compose/deploy-upload.ts";
import { translateUploadedProject } from "../../../../src/workloads/api/compose/upload.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { VolumeSwarm } from "./support/volume-swarm.ts";

const ON_H1 = { image: "app:1", deploy: { placement: { constraints: ["node.hostname==h1"] } } };
const COMPOSE = JSON.stringify({
  services: {
    db: { ...ON_H1, volumes: ["db:/data"] },
    queue: { ...ON_H1, volumes: ["queue:/data"] },
    web: ON_H1,
  },
  volumes: { db: {}, queue: {} },
});

describe("a stopped agent whose node runs two backends and their client [slow]", () => {
  it("leads to pending replacements only for the tasks with local data", async () => {
    await using swarm = await VolumeSwarm.create();
    const cluster = {
      readNamespace: async () => readNamespace(swarm.store, "shop").value,
      countNodes: async () => 3,
      apply: async (apply: ApplyRequest) =>
        (await swarm.control("Workload.Apply", { apply })).objects,
    };
    const workload = await translateUploadedProject({ name: "shop", compose: COMPOSE });
    await cluster.apply((await planComposeDeployment(cluster, workload, true)).request);
    await swarm.run(1_000);

    const nodeId = swarm.findNodeId("h1") ?? assert.fail();
    await new StatusReportBatcher(swarm.context).submit({ nodeId, stopping: true, statuses: [] });
    swarm.setMemberStatus(nodeId, "failed");
    await swarm.run(300);
    swarm.clock.advanceTo(swarm.clock.now() + 31_000);
    await swarm.run(1_500);
    const pending = listRows(swarm.view.tasks).filter((task) => task.nodeId === "");
    assert.deepEqual(pending.map((task) => task.serviceName).sort(), ["shop_db", "shop_queue"]);
  });
});
