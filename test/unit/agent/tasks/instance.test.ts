import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inspectedOf } from "../../../../src/agent/tasks/docker/inspected.ts";
import { instanceOf } from "../../../../src/agent/tasks/instance.ts";
import { task } from "./servers.ts";

describe("a running task as an instance of its service", () => {
  const assigned = { secrets: [], configs: [], networks: [] };
  const ofContainer = (ports: Record<string, { HostIp: string; HostPort: string }[] | null>) =>
    inspectedOf({ State: { Running: true }, NetworkSettings: { IPAddress: "", Ports: ports, Networks: { app: { IPAddress: "10.0.1.5" } } } }).facts;

  it("is reached by the first of its ports on the node, and names the others", () => {
    const both = (port: string) => ["0.0.0.0", "::"].map((HostIp) => ({ HostIp, HostPort: port }));
    const one = instanceOf({ task: task({}), assigned }, ofContainer({ "80/tcp": both("8080"), "443/tcp": both("8443"), "9/tcp": null }));
    assert.deepEqual([one.address, one.port], ["", 8080]);
    assert.deepEqual(one.meta, { "service-id": "service", slot: "1", "port-80": "8080", "port-443": "8443" });
  });

  it("is reached at its own address where it has no port of the node", () => {
    const one = instanceOf({ task: task({}, { ports: [{ TargetPort: 80, PublishMode: "ingress" }] }), assigned }, ofContainer({ "80/tcp": null }));
    assert.deepEqual([one.address, one.port], ["10.0.1.5", 80]);
  });

  it("has the labels of service and container as tags, but not those of Docker's tools", () => {
    const labels = { "traefik.enable": "true", "com.docker.stack.namespace": "shop" };
    const row = task({ Labels: { blue: "", "traefik.enable": "true" } }, { serviceLabels: labels });
    assert.deepEqual(instanceOf({ task: row, assigned }, ofContainer({})).tags, ["traefik.enable=true", "blue"]);
  });
});
