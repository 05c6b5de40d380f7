import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskRow } from "../../../../../src/model/workload/index.ts";
import { isTaskTerminal } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

const CLAIM = { metadata: { name: "data" }, spec: { resources: { requests: { storage: "1Gi" } } } };
const STOP_MS = 3_000;

const listTasks = (swarm: KubeSwarm): readonly TaskRow[] =>
  [...swarm.view.tasks.entries()].map(([, task]) => task).filter((task) => !isTaskTerminal(task));
const listAssigned = (swarm: KubeSwarm) => listTasks(swarm).filter(({ nodeId }) => nodeId !== "");

async function startDatabase(spec: object = {}): Promise<KubeSwarm> {
  const swarm = await KubeSwarm.start({ behaviour: { stopMs: STOP_MS } });
  swarm.apply("StatefulSet", "db", buildWorkload("db:1", spec));
  await swarm.run(1_500);
  return swarm;
}

function assertRunsNewImage(swarm: KubeSwarm): void {
  const { spec, status } = swarm.get("Pod", "db-0") ?? assert.fail();
  assert.deepEqual([spec.containers[0]?.image, status?.phase], ["db:2", "Running"]);
}

describe("a workload that is deleted and created again", () => {
  for (const kind of ["DaemonSet", "Deployment", "StatefulSet"] as const)
    it(`keeps the service name of a ${kind} whose controller saw both changes at once`, async () => {
      await using swarm = await KubeSwarm.start();
      const listNames = () => [...swarm.view.services.entries()].map(([, row]) => row.spec.Name);
      swarm.apply(kind, "web", buildWorkload("web:1"));
      await swarm.run(1_500);
      const names = listNames();
      swarm.delete(kind, "web");
      swarm.apply(kind, "web", buildWorkload("web:2"));
      await swarm.run(1_500);
      assert.deepEqual(listNames(), names);
      const images = listAssigned(swarm).map(({ spec }) => spec.ContainerSpec?.Image);
      assert.deepEqual(new Set(images), new Set(["web:2"]));
    });
});

describe("the pod of a recreated StatefulSet", () => {
  const SPECS = { "with a claim": { volumeClaimTemplates: [CLAIM] }, "without a claim": {} };
  for (const [storage, spec] of Object.entries(SPECS))
    it(`waits for the previous pod of its name, ${storage}`, async () => {
      await using swarm = await startDatabase(spec);
      const check = () => assert.ok(listAssigned(swarm).length <= 1, "both pods have a node");
      swarm.delete("StatefulSet", "db");
      swarm.apply("StatefulSet", "db", buildWorkload("db:2", spec));
      await swarm.run(1_000, check);
      const errors = listTasks(swarm).map(({ status }) => status.error);
      assert.match(errors.join(), /waiting for the previous pod db-0 to stop on node n\d/);
      swarm.electLeader();
      await swarm.run(STOP_MS + 1_500, check);
      assertRunsNewImage(swarm);
    });

  const RELEASES: Record<string, (swarm: KubeSwarm, nodeId: string) => void> = {
    "the node is removed": (swarm, nodeId) =>
      void swarm.write([{ table: "nodes", seen: undefined, delete: nodeId }]),
    "its deletion is forced": (swarm) =>
      swarm.apply("Pod", "db-0", {}, { deletionGracePeriodSeconds: 0 }),
  };
  for (const [condition, release] of Object.entries(RELEASES))
    it(`waits for a previous pod on a failed node until ${condition}`, async () => {
      await using swarm = await startDatabase();
      const { nodeId } = listAssigned(swarm)[0] ?? assert.fail();
      (swarm.nodes.get(nodeId) ?? assert.fail()).connected = false;
      swarm.setMemberStatus(nodeId, "failed");
      swarm.delete("StatefulSet", "db");
      await swarm.run(500);
      swarm.apply("StatefulSet", "db", buildWorkload("db:2"));
      await swarm.run(STOP_MS + 1_500);
      assert.equal(listAssigned(swarm).length, 1);
      release(swarm, nodeId);
      await swarm.run(1_500);
      assertRunsNewImage(swarm);
    });

  it("does not wait for a stopping pod of the same name in another namespace", async () => {
    await using swarm = await startDatabase();
    swarm.delete("StatefulSet", "db");
    swarm.apply("Namespace", "shop", {});
    await swarm.run(300);
    swarm.namespace = "shop";
    swarm.apply("StatefulSet", "db", buildWorkload("db:2"));
    await swarm.run(STOP_MS / 2);
    assertRunsNewImage(swarm);
  });
});
