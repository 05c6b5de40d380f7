import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  getServiceView,
  type ServiceSpec,
  type UpdateStrategy,
} from "../../../src/model/workload/index.ts";
import { decodeGoJson } from "../../../src/workloads/api/docker/swarm/schemas/go-schema.ts";
import { serviceSpecGoSchema } from "../../../src/workloads/api/docker/swarm/schemas/service.ts";
import { normalizeServiceSpec } from "../../../src/workloads/api/docker/swarm/services/spec.ts";
import { app, getSpec, readCompose, readStack } from "../workloads/api/compose/support.ts";
import {
  buildTemplate,
  buildWorkload,
  KubeSwarm,
} from "../workloads/orchestrator/kubernetes/support.ts";

function describeStrategy(strategy: UpdateStrategy): string {
  const { isManual, recreates, order, onFailure } = strategy;
  const limits =
    strategy.kind === "batches"
      ? `batches of ${strategy.parallelism}, ${order}, ${onFailure}`
      : `budget +${strategy.maxSurge} -${strategy.maxUnavailable}`;
  return `${limits}${isManual ? ", manual" : ""}${recreates ? ", recreate" : ""}`;
}

/** Returns the mode, the update strategy, the kind of restart, and when tasks are replaced. */
function summarize(spec: ServiceSpec): string {
  const { mode, update, task } = getServiceView(spec);
  const { kind, replacement } = task.restart;
  return [mode.kind, describeStrategy(update), kind, replacement.condition].join(" | ");
}

describe("the defaults of a front end", () => {
  it("are Swarm's for a service and a stack", async () => {
    const expected = "replicated | batches of 1, stop-first, pause | new-task | always";
    const service = { Name: "web", Labels: {}, TaskTemplate: { ForceUpdate: 0 }, Mode: {} };
    assert.equal(summarize(service), expected);
    assert.equal(summarize(getSpec(await readStack(app()))), expected);
  });

  it("overlap tasks and replace only failed ones for Compose", async () => {
    assert.equal(
      summarize(getSpec(await readCompose(app()))),
      "replicated | batches of 1, start-first, pause | new-task | on-failure",
    );
  });

  it("give a scheduled run one attempt, unless the job has a restart policy", async () => {
    const Labels = { "kvorum.schedule": "@daily" };
    const deploy = `deploy: { mode: replicated-job, labels: ${JSON.stringify(Labels)} }`;
    const readService = (RestartPolicy: { MaxAttempts: number } | null): ServiceSpec => {
      const TaskTemplate = { ContainerSpec: { Image: "app" }, RestartPolicy };
      const body = { Labels, Mode: { GlobalJob: {} }, TaskTemplate };
      return normalizeServiceSpec(decodeGoJson(serviceSpecGoSchema, body).value);
    };
    const specs = [
      getSpec(await readCompose(app(deploy))),
      getSpec(await readStack(app(deploy))),
      readService(null),
      getSpec(await readCompose(app(deploy, "restart: on-failure"))),
      readService({ MaxAttempts: 2 }),
    ];
    assert.deepEqual(
      specs.map((spec) => getServiceView(spec).task.restart.replacement.condition),
      ["never", "never", "never", "on-failure", "always"],
    );
  });

  it("restart containers in place for each kind of Kubernetes workload [slow]", async () => {
    await using swarm = await KubeSwarm.start();
    for (const kind of ["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"] as const)
      swarm.apply(kind, kind.toLowerCase(), buildWorkload("web:1"));
    const template = buildTemplate("web:1", { restartPolicy: "Never" });
    swarm.apply("Job", "job", { spec: { template } });
    swarm.apply("Pod", "pod", { spec: template.spec });
    await swarm.run(200);
    const specs = [...swarm.view.services.entries()].map(([, { spec }]) => spec);
    assert.deepEqual(Object.fromEntries(specs.map((spec) => [spec.Owner?.Kind, summarize(spec)])), {
      Deployment: "replicated | budget +1 -0 | in-place | always",
      StatefulSet: "replicated | budget +0 -1 | in-place | always",
      DaemonSet: "global | budget +0 -1 | in-place | always",
      ReplicaSet: "replicated | batches of 1, start-first, continue, manual | in-place | always",
      Job: "replicated-job | batches of 1, stop-first, pause | in-place | on-failure",
      Pod: "replicated | budget +0 -Infinity, recreate | in-place | never",
    });
  });
});
