import assert from "node:assert/strict";
import { it } from "node:test";
import type { ServiceRoutingInfo } from "../../../../../../src/model/workload/index.ts";
import {
  getRouteBackends,
  IngressController,
} from "../../../../../../src/workloads/agent/network/proxy/ingress-controller.ts";
import { RoutingTable } from "../../../../../../src/workloads/agent/network/proxy/table.ts";

/** A service that has moved to the network `new`, while its task is still on `old`. */
const SERVICE: ServiceRoutingInfo = {
  id: "web",
  name: "web",
  labels: {},
  ports: [],
  virtualIps: [{ networkId: "new", address: "10.0.2.2/24" }],
  tasks: [
    {
      id: "t1",
      name: "web.1.t1",
      hostname: "",
      nodeId: "n1",
      host: "192.0.2.1",
      ports: [],
      networks: [{ networkId: "old", addresses: ["10.0.1.3/24"], aliases: [] }],
    },
  ],
};

it("routes to an old task after its service has changed its network or published the port", () => {
  for (const ports of [[], [{ TargetPort: 80, PublishedPort: 8080 }]])
    assert.deepEqual(
      getRouteBackends({ ...SERVICE, ports }, 80).map(({ host }) => host),
      ["10.0.1.3"],
    );
});

it("stays on the network of an old task until the task has drained", () => {
  const table = new RoutingTable();
  const controller = new IngressController({ http: 80, https: 443 }, table);
  const route = { host: "", path: "/", match: "prefix", backend: { id: "web", port: 80 } } as const;
  for (const tasks of [SERVICE.tasks, []]) {
    table.apply({ whole: true, services: [{ ...SERVICE, tasks }], removed: [] });
    controller.setConfig({ whole: true, ingress: { routes: [route], certificates: [] } });
    assert(!controller.releaseDrainedTasks(["t1"]));
    assert.deepEqual(controller.networkIds, ["new", "old"]);
  }
  assert(controller.releaseDrainedTasks([]));
  assert.deepEqual(controller.networkIds, ["new"]);
});

it("stays on the network of the last route until its connections have closed", () => {
  const table = new RoutingTable();
  const controller = new IngressController({ http: 80, https: 443 }, table);
  const route = { host: "", path: "/", match: "prefix", backend: { id: "web", port: 80 } } as const;
  table.apply({ whole: true, services: [SERVICE], removed: [] });
  controller.setConfig({ whole: true, ingress: { routes: [route], certificates: [] } });
  table.apply({ whole: true, services: [], removed: [] });
  controller.setConfig({ whole: true });
  assert.deepEqual(controller.networkIds, ["old"]);
  assert(controller.releaseDrainedTasks([]));
  assert.deepEqual(controller.networkIds, []);
});

it("routes to a service that has a virtual IP on the ingress network for another port", () => {
  const virtualIps = [
    { networkId: "ingress", address: "10.0.0.2/24" },
    { networkId: "old", address: "10.0.1.2/24" },
  ];
  const ports = [{ TargetPort: 22, PublishedPort: 2222 }];
  assert.equal(getRouteBackends({ ...SERVICE, virtualIps, ports }, 80)[0]?.host, "10.0.1.3");
});
