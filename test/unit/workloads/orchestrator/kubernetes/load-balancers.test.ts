import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readServiceAccess, type Service } from "../../../../../src/model/kubernetes/index.ts";
import {
  readIngressAnnotations,
  type ServiceSpec,
} from "../../../../../src/model/workload/index.ts";
import { PublishedPortPlanner } from "../../../../../src/workloads/agent/network/proxy/published-ports.ts";
import { listWarnings } from "../../../../../src/workloads/api/kubernetes/warnings.ts";
import { checkPorts } from "../../../../../src/workloads/orchestrator/control/services/ports.ts";
import { listClassWarnings } from "../../../../../src/workloads/orchestrator/kubernetes/network/known-classes.ts";
import { VersionedRoutingTable } from "../../../../../src/workloads/orchestrator/routing/routing-table.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

const CLOUD = "service.beta.kubernetes.io/";
const RANGES = ["192.0.2.0/24"];
const SPEC = { type: "LoadBalancer", ports: [{ port: 81, nodePort: 30_081 }] };

function buildService(spec: object, annotations: Record<string, string> = {}): Service {
  const service: object = {
    kind: "Service",
    metadata: { annotations },
    spec: { ...SPEC, ...spec },
  };
  return service as Service;
}

function listAddresses(swarm: KubeSwarm): readonly unknown[] | undefined {
  return swarm.get("Service", "web")?.status?.loadBalancer?.ingress?.map(({ ip }) => ip);
}

/** Applies a Service, and returns the ports that every release opens and the restricted ones. */
async function publish(swarm: KubeSwarm, spec: object): Promise<readonly unknown[]> {
  swarm.apply("Service", "web", { spec: { ...SPEC, ...spec } });
  await swarm.run(500);
  const table = new VersionedRoutingTable();
  table.applyView(swarm.view);
  const [entry] = table.since(0).services;
  return [
    entry?.ports.map(({ PublishedPort }) => PublishedPort),
    entry?.endpoint?.restrictedPorts?.map(({ PublishedPort, Allow }) => [PublishedPort, Allow]),
  ];
}

describe("the restrictions of a Service", () => {
  it("keep its port out of the list of unrestricted ports", async () => {
    await using swarm = await KubeSwarm.start();
    const ranges = { loadBalancerSourceRanges: RANGES };
    assert.deepEqual(await publish(swarm, {}), [[30_081, 81], undefined]);
    assert.deepEqual(await publish(swarm, ranges), [[30_081], [[81, RANGES]]]);
    const ports = [{ port: 30_081, nodePort: 30_081 }];
    for (const spec of [{ ports }, { type: "NodePort" }])
      assert.deepEqual(await publish(swarm, { ...ranges, ...spec }), [[], [[30_081, RANGES]]]);
  });

  it("close its port, with an event and no address, if a range is invalid", async () => {
    await using swarm = await KubeSwarm.start();
    const spec = { loadBalancerSourceRanges: [...RANGES, "office"] };
    assert.deepEqual(await publish(swarm, spec), [[30_081], undefined]);
    assert.equal(listAddresses(swarm), undefined);
    assert.match(swarm.list("Event")[0]?.message ?? "", /stay closed.*"office"/);
    assert.match(listWarnings(buildService(spec)).join(), /"office".*stay closed/);
  });

  it("are read from annotations as well as from the spec", () => {
    const read = (name: string, value: string, loadBalancerSourceRanges: string[] = []) =>
      readServiceAccess(buildService({ loadBalancerSourceRanges }, { [CLOUD + name]: value }));
    const name = "load-balancer-source-ranges";
    assert.deepEqual(read(name, "10.0.0.0/8, fd00::/8"), { allow: ["10.0.0.0/8", "fd00::/8"] });
    assert.deepEqual(read(name, "10.0.0.0/8", RANGES), { allow: RANGES });
    assert.deepEqual(read(name, " "), {});
    assert.ok(read(name, ",").closed);
    assert.ok(read("aws-load-balancer-security-groups", "sg-1").closed);
    assert.ok(read("azure-load-balancer-internal", "true").allow?.includes("10.0.0.0/8"));
    assert.ok(read("azure-load-balancer-internal", "true", RANGES).closed);
    assert.deepEqual(read("aws-load-balancer-scheme", "internal", ["10.1.0.0/16", "192.0.0.0/8"]), {
      allow: ["10.1.0.0/16", "192.168.0.0/16"],
    });
    assert.deepEqual(read("aws-load-balancer-scheme", "internet-facing"), {});
    assert.deepEqual(read("aws-load-balancer-internal", "false"), {});
  });

  it("cause a warning while its node ports are open to everyone", () => {
    const spec = { loadBalancerSourceRanges: RANGES };
    assert.match(listWarnings(buildService(spec)).join(), /do not apply to its node ports/);
    const without = { ...spec, allocateLoadBalancerNodePorts: false, ports: [{ port: 81 }] };
    assert.deepEqual(listWarnings(buildService(without)), []);
  });
});

it("an Ingress that asks a cloud for an internal load balancer stays closed", () => {
  const countUnenforced = (name: string, value: string): number =>
    readIngressAnnotations({ [`alb.ingress.kubernetes.io/${name}`]: value }).unenforced.length;
  assert.equal(countUnenforced("scheme", "internal"), 1);
  assert.equal(countUnenforced("security-groups", "sg-1"), 1);
  assert.equal(countUnenforced("scheme", "internet-facing"), 0);
});

it("a load balancer with the Local policy lists only the nodes of its ready pods [slow]", async () => {
  await using swarm = await KubeSwarm.start();
  swarm.addNode("n3");
  swarm.setMemberStatus("n3", "alive", { address: "10.0.0.3:8301" });
  await publish(swarm, { externalTrafficPolicy: "Local", selector: { app: "web" } });
  assert.equal(listAddresses(swarm), undefined);
  swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 1 }));
  await swarm.run(5000);
  assert.deepEqual(listAddresses(swarm), [swarm.list("Pod")[0]?.status?.hostIP]);
  swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 0 }));
  await swarm.run(5000);
  assert.equal(listAddresses(swarm), undefined);
});

describe("the holder of a port", () => {
  const INGRESS = { spec: { defaultBackend: { service: { name: "web", port: { number: 80 } } } } };

  async function balance(swarm: KubeSwarm, name: string, ...numbers: number[]): Promise<void> {
    const ports = numbers.map((port) => ({ name: `p${port}`, port }));
    swarm.apply("Service", name, { spec: { type: "LoadBalancer", ports } });
    await swarm.run(300);
  }

  /** Returns the ports that a new node opens for Services while routes ask for 80 and 443. */
  function listOpenPorts({ view, context }: KubeSwarm): readonly string[] {
    const table = new VersionedRoutingTable();
    table.applyView(view);
    const planner = new PublishedPortPlanner({ logger: context.logger, hosts: [] });
    planner.update(table.since(0), "n1", [80, 443]);
    return [...planner.listPorts().values()].map((one) => `${one.serviceName}:${one.port}`);
  }

  it("keeps it from an Ingress, an older load balancer and a Swarm service", async () => {
    await using swarm = await KubeSwarm.start();
    await balance(swarm, "older", 81);
    await balance(swarm, "web", 80);
    swarm.apply("Ingress", "late", INGRESS);
    await balance(swarm, "older", 80);
    assert.deepEqual(listOpenPorts(swarm), ["web.default:80"]);
    assert.deepEqual(
      swarm.list("Event").map(({ involvedObject }) => involvedObject?.name),
      ["older"],
    );
    const ingress = swarm.get("Ingress", "late") ?? assert.fail();
    assert.match(listClassWarnings(swarm.view, ingress).join(), /on port 80/);
    const spec: object = { EndpointSpec: { Ports: [{ Protocol: "tcp", PublishedPort: 80 }] } };
    assert.throws(() => checkPorts(swarm.view, spec as ServiceSpec, ""), /load balancer/);
  });

  it("is the proxy for as long as earlier routes need it", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Ingress", "early", INGRESS);
    await swarm.run(300);
    await balance(swarm, "web", 80, 443);
    assert.deepEqual(listOpenPorts(swarm), ["web.default:443"]);
    assert.match(JSON.stringify(swarm.list("Event")), /80 is used by the ingress proxy/);
    swarm.delete("Ingress", "early");
    await swarm.run(300);
    assert.deepEqual(listOpenPorts(swarm), ["web.default:80", "web.default:443"]);
  });
});
