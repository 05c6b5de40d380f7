import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { OrchestratorContext } from "../../../../src/server/index.ts";
import { StoreQuota, type StoreQuotaOptions } from "../../../../src/server/quota/quota.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

/** Subjects all controllers to a real quota with no reserve left, until the result is disposed of. */
function exhaustQuota(swarm: KubeSwarm): Scope {
  const scope = new Scope();
  const raft = { status: () => ({ configuration: { servers: [] } }), getDiskShortage() {} };
  const quota = new StoreQuota({
    settings: { id: asNodeId("self"), nodeName: "s1", storeQuotaBytes: 2 ** 20 },
    platform: createRealPlatform(scope, { log: { level: "error", write: () => undefined } }),
    raft: raft as unknown as StoreQuotaOptions["raft"],
    state: swarm.store,
    logVersions: { common: 0 },
  });
  const spec = { Name: "filler", Labels: {}, Data: "x".repeat(2 ** 21) };
  swarm.write([{ table: "configs", seen: 0, put: { id: "filler", spec } }]);
  scope.defer(() => void swarm.write([{ table: "configs", seen: undefined, delete: "filler" }]));
  const write: OrchestratorContext["write"] = async (changes, { atomic }) => {
    try {
      quota.release(quota.reserve("swarm.write", { changes, whole: atomic, at: 0 }, "leader"));
    } catch (error) {
      if (!atomic) swarm.write(quota.selectChanges(changes, "leader"));
      throw error;
    }
    return swarm.write(changes, atomic);
  };
  Object.assign(swarm.context, { write });
  swarm.overrides = { logger: swarm.context.logger };
  swarm.restartControllers();
  return scope;
}

const listImages = (swarm: KubeSwarm) =>
  swarm
    .list("Pod")
    .filter(({ status, metadata }) => status?.phase === "Running" && !metadata.deletionTimestamp)
    .map(({ spec }) => spec.containers[0]?.image);

describe("a store whose reserve is used up", () => {
  const volumeClaimTemplates = [
    {
      metadata: { name: "data" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    },
  ];
  for (const [kind, spec] of [
    ["Deployment", { replicas: 2 }],
    ["Deployment", { replicas: 2, strategy: { type: "Recreate" } }],
    ["ReplicaSet", { replicas: 2 }],
    ["StatefulSet", { replicas: 2 }],
    ["StatefulSet", { replicas: 2, volumeClaimTemplates }],
    ["DaemonSet", {}],
  ] as const)
    it(`replaces deleted pods and survives an edit of a ${kind} (${Object.keys(spec)})`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.apply(kind, "web", buildWorkload("web:1", spec));
      await swarm.run(2000);
      await using _full = exhaustQuota(swarm);
      for (let round = 0; round < 4; round++) {
        swarm.delete("Pod", swarm.names("Pod")[0] ?? "");
        await swarm.run(8000);
        assert.deepEqual(listImages(swarm), ["web:1", "web:1"], `round ${round}`);
      }
      swarm.apply(kind, "web", buildWorkload("web:2", spec));
      await swarm.run(8000);
      assert.equal(listImages(swarm).length, 2);
      assert.ok(swarm.view.tasks.size <= 4);
    });

  for (const Mode of [{ Replicated: { Replicas: 2 } }, { Global: {} }])
    it(`rolls out small edits of a ${Object.keys(Mode)} service, and stops no task for a large one`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.addService("web", { Mode });
      await swarm.run(1000);
      await using _full = exhaustQuota(swarm);
      for (const image of ["web:1", "web:2", "web:3"]) {
        swarm.setImage("web", image);
        await swarm.run(15_000);
        assert.deepEqual(swarm.images("web"), [image, image]);
      }
      swarm.setImage("web", "x".repeat(5000));
      await swarm.run(15_000);
      assert.deepEqual(swarm.images("web"), ["web:3", "web:3"]);
      assert.ok(swarm.view.tasks.size <= 4);
    });

  it("moves the tasks of failed nodes", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.addService("web", { Mode: { Replicated: { Replicas: 2 } } });
    await swarm.run(1000);
    await using _full = exhaustQuota(swarm);
    for (const [failed, survivor] of [
      ["n1", "n2"],
      ["n2", "n3"],
    ] as const) {
      if (!swarm.nodes.has(survivor)) swarm.addNode(survivor);
      Object.assign(swarm.nodes.get(failed) ?? {}, { connected: false });
      swarm.setMemberStatus(failed, "failed");
      await swarm.run(40_000);
      assert.deepEqual(swarm.running("web"), [`1@${survivor}`, `2@${survivor}`]);
    }
  });

  for (const isFirst of [true, false])
    it(`names the quota while a ${isFirst ? "first" : "later"} revision waits`, async () => {
      await using swarm = await KubeSwarm.start();
      if (!isFirst) swarm.apply("Deployment", "web", buildWorkload("web:1"));
      await swarm.run(1000);
      const findFailure = () =>
        swarm
          .get("Deployment", "web")
          ?.status?.conditions?.find(({ type }) => type === "ReplicaFailure");
      {
        await using _full = exhaustQuota(swarm);
        swarm.apply("Deployment", "web", buildWorkload("web:2"));
        await swarm.run(3000);
        assert.match(findFailure()?.message ?? "", /Store quota exceeded/);
      }
      await swarm.run(31_000);
      assert.deepEqual([listImages(swarm), findFailure()], [["web:2"], undefined]);
    });

  it("replaces a CronJob's run only when the next one fits", async () => {
    await using swarm = await KubeSwarm.start();
    const jobTemplate = { spec: { template: buildTemplate("job:1", { restartPolicy: "Never" }) } };
    const spec = { schedule: "0 * * * *", concurrencyPolicy: "Replace", jobTemplate };
    swarm.apply("CronJob", "hourly", { spec });
    swarm.clock.advanceTo(3_600_000);
    await swarm.run(2000);
    {
      await using _full = exhaustQuota(swarm);
      swarm.clock.advanceTo(7_200_000);
      await swarm.run(2000);
      assert.deepEqual(swarm.names("Job"), ["hourly-60"]);
    }
    await swarm.run(31_000);
    assert.deepEqual(swarm.names("Job"), ["hourly-120"]);
  });
});
