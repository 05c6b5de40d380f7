import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AnyKubeObject } from "../../../../../src/model/kubernetes/index.ts";
import { listServiceEvents } from "../../../../../src/server/state/workloads/journal-events.ts";
import { listWarnings } from "../../../../../src/workloads/api/kubernetes/warnings.ts";
import { validateObject } from "../../../../../src/workloads/orchestrator/kubernetes/registry/validation/index.ts";
import { until } from "../../../../support/until.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "../kubernetes/support.ts";
import { buildSample, runSeconds, startAutoscaler } from "./support.ts";

const KIND = "HorizontalPodAutoscaler";
const CONTAINERS = [{ name: "main", image: "web:1", resources: { requests: { cpu: "500m" } } }];
const TEMPLATE = buildTemplate("web:1", { containers: CONTAINERS });
const CPU = { name: "cpu", target: { type: "Utilization", averageUtilization: 50 } };

function buildHpa(kind: string, spec: object = {}): object {
  const metrics = [{ type: "Resource", resource: CPU }];
  return { spec: { scaleTargetRef: { kind, name: "web" }, maxReplicas: 6, metrics, ...spec } };
}

/**
 * Simulates a CPU load of `cores`, divided evenly among the running tasks. Each task also uses 100
 * MiB of memory.
 */
async function runLoad(swarm: KubeSwarm, cores: number, seconds: number): Promise<void> {
  // Wait for the autoscaler's dynamic import, which takes real time, before advancing the virtual
  // clock.
  await until("the first status", () => swarm.get(KIND, "web")?.status?.conditions, undefined, 1);
  await runSeconds(swarm, seconds, () => {
    const ids = [...swarm.nodes.values()].flatMap(({ running }) => running);
    for (const id of ids) swarm.usage.set(id, buildSample(cores / ids.length, 100 * 2 ** 20));
  });
}

function listReasons(swarm: KubeSwarm): readonly (string | undefined)[] {
  return swarm.get(KIND, "web")?.status?.conditions?.map(({ reason }) => reason) ?? [];
}

describe("a HorizontalPodAutoscaler [slow]", () => {
  for (const kind of ["Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"] as const)
    it(`scales a ${kind} up and down`, async () => {
      await using swarm = await KubeSwarm.start();
      await using _term = startAutoscaler(swarm);
      const selector = kind === "ReplicationController" && { selector: { app: "web" } };
      swarm.apply(kind, "web", buildWorkload("web:1", { template: TEMPLATE, ...selector }));
      const behavior = { scaleDown: { stabilizationWindowSeconds: 30 } };
      swarm.apply(KIND, "web", buildHpa(kind, { behavior }));
      await runLoad(swarm, 1, 70);
      assert.equal(swarm.get(kind, "web")?.spec.replicas, 4);
      assert.equal(swarm.names("Pod").length, 4);
      const { currentReplicas, desiredReplicas, currentMetrics } =
        swarm.get(KIND, "web")?.status ?? {};
      assert.deepEqual([currentReplicas, desiredReplicas], [4, 4]);
      assert.deepEqual(currentMetrics?.[0]?.resource?.current, {
        averageUtilization: 50,
        averageValue: "250m",
      });
      assert.deepEqual(listReasons(swarm), [
        "ReadyForNewScale",
        "ValidMetricFound",
        "DesiredWithinRange",
      ]);
      await runLoad(swarm, 0, 20);
      assert.equal(listReasons(swarm)[0], "ScaleDownStabilized");
      await runLoad(swarm, 0, 30);
      assert.equal(swarm.names("Pod").length, 1);
      const events = swarm.list("Event").filter(({ reason }) => reason === "SuccessfulRescale");
      const sizes = events.map(({ message }) => message?.split(";")[0]).sort();
      assert.deepEqual(sizes, ["New size: 1", "New size: 4"]);
    });

  it("scales on a container's memory usage, and becomes the field manager of spec.replicas", async () => {
    await using swarm = await KubeSwarm.start();
    await using _term = startAutoscaler(swarm);
    const fieldsV1 = { "f:spec": { "f:replicas": {}, "f:selector": {} } };
    const managedFields = [{ manager: "helm", operation: "Apply", fieldsV1 }];
    swarm.apply("Deployment", "web", buildWorkload("web:1"), { managedFields });
    const target = { type: "AverageValue", averageValue: "50Mi" };
    const containerResource = { name: "memory", container: "main", target };
    const metrics = [{ type: "ContainerResource", containerResource }];
    swarm.apply(KIND, "web", buildHpa("Deployment", { metrics, maxReplicas: 3 }));
    await runLoad(swarm, 0, 70);
    const { spec, metadata } = swarm.get("Deployment", "web") ?? assert.fail();
    assert.equal(spec.replicas, 3);
    assert.equal(listReasons(swarm)[2], "TooManyReplicas");
    assert.deepEqual(
      metadata.managedFields?.map((entry) => [entry.manager, entry.fieldsV1]),
      [
        ["helm", { "f:spec": { "f:selector": {} } }],
        ["kube-controller-manager", { "f:spec": { "f:replicas": {} } }],
      ],
    );
  });

  it("keeps scaling and updating its status after the clock is set back", async (t) => {
    await using swarm = await KubeSwarm.start();
    await using _term = startAutoscaler(swarm);
    const { clock } = swarm;
    const wall = t.mock.method(clock, "wall", () => clock.now() + 3_600_000);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { template: TEMPLATE, replicas: 1 }));
    swarm.apply(KIND, "web", buildHpa("Deployment"));
    await runLoad(swarm, 0.25, 30);
    wall.mock.restore();
    await runLoad(swarm, 0.26, 20);
    const [metric] = swarm.get(KIND, "web")?.status?.currentMetrics ?? [];
    assert.equal(metric?.resource?.current?.averageUtilization, 52);
    await runLoad(swarm, 0.5, 20);
    assert.equal(swarm.get("Deployment", "web")?.spec.replicas, 2);
  });

  it("produces an automatic scale event with the reason for its decision", async () => {
    await using swarm = await KubeSwarm.start();
    await using _term = startAutoscaler(swarm);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { template: TEMPLATE, replicas: 1 }));
    swarm.apply(KIND, "web", buildHpa("Deployment"));
    await runLoad(swarm, 0.25, 30);
    const [[id, before] = assert.fail("no service")] = swarm.view.services.entries();
    await runLoad(swarm, 0.5, 20);
    const [event, ...others] = listServiceEvents(before, swarm.view.services.get(id));
    assert(event?.kind === "scale");
    assert.deepEqual([event.from, event.to, event.isAutomatic, others], [1, 2, true, []]);
    assert.match(event.message, /CPU/);
  });

  it("scales up but never down if one of its metrics is unsupported", async () => {
    await using swarm = await KubeSwarm.start();
    await using _term = startAutoscaler(swarm);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { template: TEMPLATE, replicas: 1 }));
    const target = { type: "Value", value: "1" };
    const metrics = [
      { type: "Resource", resource: CPU },
      { type: "External", external: { metric: { name: "queue" }, target } },
    ];
    const behavior = { scaleDown: { stabilizationWindowSeconds: 0 } };
    swarm.apply(KIND, "web", buildHpa("Deployment", { metrics, behavior }));
    assert.match(
      listWarnings(swarm.get(KIND, "web") ?? assert.fail("no autoscaler")).join("\n"),
      /^spec\.metrics\[1\]: .* never scales down$/m,
    );
    await runLoad(swarm, 0.5, 40);
    await runLoad(swarm, 0, 60);
    assert.equal(swarm.get("Deployment", "web")?.spec.replicas, 2);
    assert.equal(listReasons(swarm)[1], "InvalidMetricSourceType");
  });

  it("reports why it is inactive", async () => {
    await using swarm = await KubeSwarm.start();
    await using _term = startAutoscaler(swarm);
    swarm.apply(KIND, "web", buildHpa("Deployment"));
    await runLoad(swarm, 1, 6);
    assert.deepEqual(listReasons(swarm), ["FailedGetScale"]);
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await runLoad(swarm, 1, 30);
    assert.equal(listReasons(swarm)[1], "FailedGetResourceMetric");
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 0 }));
    await runLoad(swarm, 1, 10);
    assert.equal(listReasons(swarm)[1], "ScalingDisabled");
    swarm.apply(KIND, "other", buildHpa("Deployment", { minReplicas: 3 }));
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 1 }));
    await runLoad(swarm, 1, 10);
    assert.equal(listReasons(swarm)[1], "AmbiguousSelector");
    assert.equal(swarm.get("Deployment", "web")?.spec.replicas, 1);
  });

  it("is rejected if its bounds, metrics or behavior are invalid", () => {
    const spec = {
      minReplicas: 7,
      metrics: [
        { type: "Resource" },
        { type: "Resource", resource: { ...CPU, target: { type: "Utilization" } } },
      ],
      behavior: {
        scaleUp: { selectPolicy: "All", policies: [{ type: "Pods", value: 0, periodSeconds: 1 }] },
      },
    };
    const header = { apiVersion: "autoscaling/v2", kind: KIND, metadata: { name: "web" } };
    const object = { ...header, ...buildHpa("Deployment", spec) } as AnyKubeObject;
    assert.deepEqual(
      validateObject(object, undefined).map(({ field }) => field),
      [
        "spec.maxReplicas",
        "spec.metrics[0].resource",
        "spec.metrics[1].resource.target",
        "spec.behavior.scaleUp.selectPolicy",
        "spec.behavior.scaleUp.policies[0].value",
      ],
    );
  });
});
