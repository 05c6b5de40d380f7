import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ContainerSpec } from "../../../../../src/model/workload/index.ts";
import { KubeSwarm } from "./support.ts";

/** Creates a pod with one container, and returns the container spec of its task. */
async function translate(container: object, pod: object = {}): Promise<ContainerSpec> {
  await using swarm = await KubeSwarm.start();
  const containers = [{ name: "main", image: "web:1", ...container }];
  swarm.apply("Pod", "web", { spec: { containers, ...pod } });
  await swarm.run(1000);
  const [task] = [...swarm.view.tasks.entries()].map(([, row]) => row);
  assert(task?.spec.ContainerSpec !== undefined);
  return task.spec.ContainerSpec;
}

describe("the translation of a pod", () => {
  it("keeps every name of a host alias", async () => {
    const hostAliases = [{ ip: "192.0.2.7", hostnames: ["one", "two"] }];
    const { Hosts } = await translate({}, { hostAliases });
    assert.deepEqual(Hosts, ["192.0.2.7 one", "192.0.2.7 two"]);
  });

  it("sets the primary group if runAsUser is absent", async () => {
    const { User, Groups } = await translate({ securityContext: { runAsGroup: 30 } });
    assert.deepEqual([User, Groups], [":30", undefined]);
  });

  it("rounds a CPU limit up to the smallest that Linux enforces", async () => {
    const { Limits } = await translate({ resources: { limits: { cpu: "2m" } } });
    assert.deepEqual(Limits, { NanoCPUs: 10_000_000 });
  });

  it("gives a container CPU shares in proportion to its request", async () => {
    const { CpuShares } = await translate({ resources: { requests: { cpu: "100m" } } });
    assert.equal(CpuShares, 102);
  });

  it("mounts no termination log inside a read-only volume", async () => {
    const volumeMounts = [{ name: "dev", mountPath: "/dev", readOnly: true }];
    const volumes = [{ name: "dev", hostPath: { path: "/dev" } }];
    assert.deepEqual((await translate({ volumeMounts }, { volumes })).ExitOutput, {});
  });

  it("refers to the node's capacity only for a limit that is not set", async () => {
    const env = ["limits.cpu", "limits.memory", "requests.cpu"].map((resource) => ({
      name: resource,
      valueFrom: { resourceFieldRef: { resource, divisor: resource.endsWith("cpu") ? "1m" : "1" } },
    }));
    const { EnvSources } = await translate({ env, resources: { limits: { memory: "1Ki" } } });
    assert.deepEqual(EnvSources, [
      { Name: "limits.cpu", Value: "0", NodeResource: { Name: "NanoCPUs", Divisor: 1_000_000 } },
      { Name: "limits.memory", Value: "1024" },
      { Name: "requests.cpu", Value: "0" },
    ]);
  });

  it("makes mount paths absolute, and leaves variables only in subPathExpr", async () => {
    const volumes = [
      { name: "scratch" },
      { name: "host", hostPath: { path: "/srv/$(A)", type: "Directory" } },
    ];
    const volumeMounts = [
      { name: "scratch", mountPath: "literal", subPath: "$(A)" },
      { name: "scratch", mountPath: "/expanded", subPathExpr: "$(A)" },
      { name: "host", mountPath: "/host", subPathExpr: "$(A)" },
    ];
    const { Mounts } = await translate({ volumeMounts }, { volumes });
    assert.deepEqual(Mounts, [
      { Type: "task", Source: "scratch", Target: "/literal", VolumeOptions: { Subpath: "$$(A)" } },
      { Type: "task", Source: "scratch", Target: "/expanded", VolumeOptions: { Subpath: "$(A)" } },
      {
        Type: "bind",
        Source: "/srv/$$(A)/$(A)",
        Target: "/host",
        BindOptions: { CreateMountpoint: false },
      },
    ]);
  });
});
