import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { realClock, TimeSlicer } from "../../../../src/lib/platform/index.ts";
import { listApplicationObjects } from "../../../../src/workloads/orchestrator/queries/applications/summaries.ts";
import { buildWorkload, KubeSwarm } from "./kubernetes/support.ts";
import { readApplications } from "./support/views.ts";

const drive = <T>(steps: Generator<void, T>): Promise<T> => new TimeSlicer(realClock).drive(steps);

describe("applications", () => {
  it("keep the objects of a project, a stack, a release and a namespace with one name apart", async () => {
    await using swarm = await KubeSwarm.start();
    const Labels = { "com.docker.stack.namespace": "default" };
    const Owner = { FrontEnd: "compose", Kind: "project", Name: "default" } as const;
    const annotations = {
      "meta.helm.sh/release-name": "default",
      "meta.helm.sh/release-namespace": "default",
    };
    swarm.addService("composed", { Labels, Owner, Namespace: "default" });
    swarm.addService("stacked", { Labels });
    swarm.apply("Deployment", "web", buildWorkload("web:1"), { annotations });
    swarm.apply("ConfigMap", "loose", {});
    await swarm.run(2_000);
    const listNames = async (kind: string): Promise<readonly string[]> =>
      (await drive(listApplicationObjects(swarm.view, `${kind}/default`))).map(({ Name }) => Name);
    assert.deepEqual(await listNames("compose"), ["composed"]);
    assert.deepEqual(await listNames("stack"), ["stacked"]);
    assert.deepEqual(await listNames("helm/default"), ["web"]);
    const inNamespace = await listNames("namespace");
    assert.deepEqual(
      inNamespace.filter((name) => /composed|stacked|loose|web/.test(name)),
      ["loose", "web"],
    );
  });

  it("run despite a stopped service, and fail with one that cannot be scheduled", async () => {
    await using swarm = await KubeSwarm.start();
    const Labels = { "com.docker.stack.namespace": "shop" };
    const readState = async (): Promise<string> => {
      await swarm.run(3_000);
      const [shop] = readApplications(swarm);
      return `${shop?.Condition} ${shop?.Examples} ${shop?.Running}/${shop?.Desired}`;
    };
    swarm.addService("api", { Labels });
    swarm.addService("idle", { Labels, Suspended: true });
    assert.equal(await readState(), "running api 1/1");
    const Placement = { Constraints: ["node.labels.gpu==yes"] };
    swarm.addService("gpu", {
      Labels,
      TaskTemplate: { ...swarm.service("api").spec.TaskTemplate, Placement },
    });
    assert.equal(await readState(), "failing gpu 1/2");
  });
});
