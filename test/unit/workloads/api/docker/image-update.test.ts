import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ContainerSpec, ServiceSpec } from "../../../../../src/model/workload/index.ts";
import { mergeServiceSpecUpdate } from "../../../../../src/workloads/api/docker/swarm/services/write.ts";

function buildSpec(ContainerSpec: ContainerSpec): ServiceSpec {
  return { Name: "web", Labels: {}, Mode: {}, TaskTemplate: { ForceUpdate: 0, ContainerSpec } };
}

describe("a Docker client's image update", () => {
  it("allows a pull only when it replaces a delivered image", () => {
    const delivered = `kvorum.invalid/web:shop.${"0".repeat(64)}`;
    const update = (from: string, to: string) => {
      const stored = buildSpec({ Image: from, PullPolicy: "never" });
      const merged = mergeServiceSpecUpdate(stored, buildSpec({ Image: to }), "1.44");
      return merged.TaskTemplate.ContainerSpec?.PullPolicy;
    };
    assert.equal(update(delivered, "web:2"), "missing");
    assert.equal(update(delivered, delivered), "never");
    assert.equal(update("web:1", "web:2"), "never");
  });
});
