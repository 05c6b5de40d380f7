import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseContainerState } from "../../../../../src/workloads/agent/tasks/docker/container-state.ts";
import { toTaskInstance } from "../../../../../src/workloads/agent/tasks/instance.ts";
import { task } from "./servers.ts";

describe("catalog entry of a running task", () => {
  const assigned = { secrets: [], configs: [], networks: [] };
  const containerInfo = (ports: Record<string, { HostIp: string; HostPort: string }[] | null>) =>
    parseContainerState({
      State: { Running: true },
      NetworkSettings: {
        IPAddress: "",
        Ports: ports,
        Networks: { app: { IPAddress: "10.0.1.5" } },
      },
    }).info;

  it("uses the first host port and lists all ports in the metadata", () => {
    const both = (port: string) => ["0.0.0.0", "::"].map((HostIp) => ({ HostIp, HostPort: port }));
    const one = toTaskInstance(
      { task: task({}), assigned },
      containerInfo({ "80/tcp": both("8080"), "443/tcp": both("8443"), "9/tcp": null }),
    );
    assert.deepEqual([one.address, one.port], ["", 8080]);
    assert.deepEqual(one.meta, {
      "service-id": "service",
      slot: "1",
      "port-80": "8080",
      "port-443": "8443",
    });
  });

  it("uses the task's own address if it has no host port", () => {
    const one = toTaskInstance(
      { task: task({}, { ports: [{ TargetPort: 80, PublishMode: "ingress" }] }), assigned },
      containerInfo({ "80/tcp": null }),
    );
    assert.deepEqual([one.address, one.port], ["10.0.1.5", 80]);
  });

  it("uses a route's port, or else the lowest exposed TCP port, if it publishes none", () => {
    const ExposedPorts = { "53/udp": {}, "10000/tcp": {}, "5432/tcp": {} };
    const { info } = parseContainerState({ Config: { ExposedPorts } });
    const routed = task({}, { serviceLabels: { "kvorum.route": "shop.example.com:8080" } });
    assert.equal(toTaskInstance({ task: routed, assigned }, info).port, 8080);
    assert.equal(toTaskInstance({ task: task({}), assigned }, info).port, 5432);
  });

  it("converts service and container labels to tags, except Docker's internal ones", () => {
    const labels = { "traefik.enable": "true", "com.docker.stack.namespace": "shop" };
    const row = task({ Labels: { blue: "", "traefik.enable": "true" } }, { serviceLabels: labels });
    assert.deepEqual(toTaskInstance({ task: row, assigned }, containerInfo({})).tags, [
      "traefik.enable=true",
      "blue",
    ]);
  });
});
