import assert from "node:assert/strict";
import { it } from "node:test";
import type { ServiceRoutingInfo } from "../../../../../../src/model/workload/index.ts";
import { PublishedPortPlanner } from "../../../../../../src/workloads/agent/network/proxy/published-ports.ts";
import { createWarningLog } from "../../../../../support/warning-log.ts";

function publish(id: string, PublishedPort: number, labels = {}): ServiceRoutingInfo {
  const ports = [{ TargetPort: 80, PublishedPort }];
  return { id, name: id, labels, ports, virtualIps: [], tasks: [] };
}

it("keeps a port that uses the PROXY protocol off the kernel path", () => {
  const planner = new PublishedPortPlanner({ logger: createWarningLog(), hosts: ["0.0.0.0"] });
  const services = [
    publish("plain", 8080),
    publish("header", 8081, { "kvorum.publish.proxy-protocol": "v2" }),
  ];
  planner.update({ whole: true, services, removed: [] }, "n1");
  const routes = planner.listKernelRoutes("all", { "8080/tcp": "", "8081/tcp": "" }, new Map());
  assert.deepEqual(
    routes.map(({ port }) => port),
    [8080],
  );
});
