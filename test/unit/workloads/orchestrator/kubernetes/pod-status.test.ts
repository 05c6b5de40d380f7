import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { buildEndedStatus } from "../../../../../src/workloads/agent/tasks/restored.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

describe("the pod of a task that ended after the restored backup", () => {
  const CASES = [
    ["complete", 0, ["a", "b"], ["Succeeded", "Completed 0", "Completed 0", "Completed 0"]],
    ["failed", 3, ["a"], ["Failed", "Completed 0", "Error 3"]],
    [
      "failed",
      3,
      ["a", "b"],
      ["Failed", "Completed 0", "ContainerStatusUnknown 3", "ContainerStatusUnknown 3"],
    ],
  ] as const;
  for (const [state, exitCode, names, expected] of CASES)
    it(`has terminated containers if a task with ${names.length} of them is ${state}`, async () => {
      await using swarm = await KubeSwarm.start();
      const template = buildTemplate("job:1", {
        restartPolicy: "Never",
        initContainers: [{ name: "init", image: "job:1" }],
        containers: names.map((name) => ({ name, image: "job:1" })),
      });
      swarm.apply("Job", "work", { spec: { template, backoffLimit: 0 } });
      await swarm.run(1000);
      const [, task] = [...swarm.view.tasks.entries()][0] ?? assert.fail();
      const status = buildEndedStatus(task, { state, exitCode }, swarm.clock.wall());
      swarm.write([
        { table: "tasks", seen: task.modifyIndex, put: omitStoreMetadata({ ...task, status }) },
      ]);
      await swarm.run(500);
      const pod = swarm.list("Pod")[0]?.status ?? assert.fail();
      const exits = [...(pod.initContainerStatuses ?? []), ...(pod.containerStatuses ?? [])].map(
        ({ state }) => `${state?.terminated?.reason} ${state?.terminated?.exitCode}`,
      );
      assert.deepEqual([pod.phase, ...exits], expected);
    });
});

describe("a pod on an unreachable node", () => {
  it("has no ready containers", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: { ready: () => true } });
    swarm.apply("DaemonSet", "web", buildWorkload("web:1"));
    const listReadiness = () =>
      swarm
        .list("Pod")
        .map(({ status }) => status?.containerStatuses?.[0]?.ready)
        .sort();
    await swarm.run(1000);
    assert.deepEqual(listReadiness(), [true, true]);
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(2000);
    assert.deepEqual(listReadiness(), [false, true]);
  });
});

describe("the image of a workload's pod", () => {
  it("stays the running one in the status when the Pod's spec is edited", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("StatefulSet", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    swarm.apply("Pod", "web-0", { spec: buildTemplate("web:2").spec });
    await swarm.run(1000);
    assert.equal(swarm.get("Pod", "web-0")?.status?.containerStatuses?.[0]?.image, "web:1");
  });

  it("is the running one in a DaemonSet's new pod while the template is refused", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("DaemonSet", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    swarm.apply("Namespace", "default", {}, { labels });
    swarm.apply("DaemonSet", "web", buildWorkload("web:2"));
    swarm.addNode("n3");
    await swarm.run(1000);
    const images = swarm.list("Pod").map(({ spec }) => spec.containers[0]?.image);
    assert.deepEqual(images, ["web:1", "web:1", "web:1"]);
  });
});
