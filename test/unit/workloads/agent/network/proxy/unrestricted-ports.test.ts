import assert from "node:assert/strict";
import { it } from "node:test";
import type {
  IngressRoute,
  ServiceRoutingInfo,
} from "../../../../../../src/model/workload/index.ts";
import { listUnrestrictedTargets } from "../../../../../../src/workloads/agent/network/proxy/unrestricted-ports.ts";

function publish(id: string, HostIp?: string, labels = {}): ServiceRoutingInfo {
  const ports = [{ TargetPort: 80, PublishedPort: 8080, ...(HostIp && { HostIp }) }];
  return { id, name: id, labels, ports, virtualIps: [], tasks: [] };
}

function route(id: string, options = {}): IngressRoute {
  return { host: id, path: "/", match: "prefix", backend: { id, port: 80 }, options };
}

it("a task port is unrestricted only if a direct connection bypasses nothing", () => {
  const services = [
    publish("public"),
    publish("lan", "192.0.2.1"),
    publish("loopback", "127.0.0.1"),
    publish("loopback6", "::1"),
    publish("header", undefined, { "kvorum.publish.proxy-protocol": "v2" }),
  ];
  const routes = [
    ...["routed", "admin", "loopback"].map((id) => route(id)),
    ...["admin", "public"].map((id) => route(id, { Allow: ["::1"] })),
  ];
  assert.deepEqual(
    [...listUnrestrictedTargets(services, routes)],
    ["public/tcp/80", "lan/tcp/80", "routed/tcp/80"],
  );
});
