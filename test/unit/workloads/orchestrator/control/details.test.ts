import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm } from "./support.ts";

describe("GET /services/{id}/details", () => {
  it("lists the owner, routes and the nodes that hold each volume", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    await swarm.requestOk("POST /services/create", {
      Name: "shop_db",
      Labels: { "com.docker.stack.namespace": "shop", "kvorum.route": "/admin:8080" },
      EndpointSpec: { Ports: [{ TargetPort: 5432, PublishedPort: 15_432, PublishMode: "host" }] },
      TaskTemplate: {
        ContainerSpec: {
          Image: `db:1@sha256:${"a".repeat(64)}`,
          Mounts: [{ Type: "volume", Source: "data", Target: "/data" }],
        },
      },
    });
    await swarm.run(1_000);
    const details = await swarm.requestOk("GET /services/shop_db/details");
    assert.deepEqual(details["Owner"], {
      FrontEnd: "docker",
      Kind: "stack",
      Name: "shop",
      Namespace: "",
    });
    assert.deepEqual([details["Image"], details["RunningTasks"]], ["db:1", 1]);
    assert.deepEqual(details["Routes"], [
      { Kind: "http", Address: "*/admin", Target: "8080" },
      { Kind: "host-port", Address: "15432/tcp", Target: "5432" },
    ]);
    assert.deepEqual(details["Volumes"], [
      { Type: "volume", Source: "data", Target: "/data", ReadOnly: false, Nodes: ["n1"] },
    ]);
  });

  it("reports an unknown service as not found", async () => {
    await using swarm = new ApiSwarm();
    assert.equal((await swarm.request("GET /services/nothing/details")).status, 404);
  });
});
