import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceDetails } from "../../../../src/model/workload/index.ts";
import { ApiSwarm } from "./control/support.ts";
import { template } from "./support/workloads.ts";

describe("the details of a service", () => {
  it("list a mount once if several containers have it", async () => {
    await using swarm = new ApiSwarm();
    const mountAt = (Name: string, Target: string) =>
      ({ Name, Image: "app:1", Mounts: [{ Type: "volume", Source: "data", Target }] }) as const;
    const TaskTemplate = template({
      ContainerSpec: mountAt("main", "/data"),
      InitContainers: [mountAt("first", "/data"), mountAt("second", "/seed")],
    });
    swarm.addService("web", { TaskTemplate });
    const response = await swarm.requestOk("GET /services/web/details");
    const { Volumes } = response as unknown as ServiceDetails;
    assert.deepEqual(Volumes.map(({ Target }) => Target).sort(), ["/data", "/seed"]);
  });
});
