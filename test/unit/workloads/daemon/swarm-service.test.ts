import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { SwarmNode } from "../../../../src/workloads/daemon/swarm-node.ts";
import { createSwarmService } from "../../../../src/workloads/daemon/swarm-service.ts";
import { FakeSwarm } from "../orchestrator/support/fake-swarm.ts";

describe("a manager without a leader", () => {
  it("lists networks from local state and rejects other requests", async () => {
    await using swarm = new FakeSwarm();
    const spec = {
      Name: "app",
      Labels: {},
      Driver: "overlay",
      Internal: false,
      Ingress: false,
      Attachable: false,
      EnableIPv6: false,
      Options: {},
    };
    swarm.write([
      {
        table: "networks",
        seen: 0,
        put: { id: "app0", spec, ipam: { Driver: "default", Config: [] }, driverOptions: {} },
      },
    ]);
    const ownBackend = {
      call: () => Promise.reject(new KvorumError("no-leader", "No cluster leader")),
    };
    const agent = {
      raft: {},
      ownBackend,
      tokens: { forRequests: "" },
      state: { workloads: { view: () => swarm.view } },
    };
    const port = createSwarmService({ agent, clock: realClock } as unknown as SwarmNode);
    const request = (path: string, query = "") =>
      port.request({
        method: "GET",
        path,
        query,
        version: "1.41",
        body: undefined,
        node: "",
        registryAuth: "",
      });
    const names = async (query?: string): Promise<unknown> =>
      ((await request("/networks", query)).body as readonly { readonly Name: string }[]).map(
        ({ Name }) => Name,
      );
    assert.deepEqual(await names(), ["app"]);
    assert.deepEqual(
      await names(new URLSearchParams({ filters: '{"driver":["bridge"]}' }).toString()),
      [],
    );
    await assert.rejects(request("/services"), { code: "no-leader" });
  });
});
