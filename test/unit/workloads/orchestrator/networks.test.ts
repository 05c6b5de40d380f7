import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NetworkSpec } from "../../../../src/model/workload/index.ts";
import { serializeTask } from "../../../../src/workloads/api/docker/swarm/tasks.ts";
import { NetworkAttachmentManager } from "../../../../src/workloads/orchestrator/attachments.ts";
import { AddressPool } from "../../../../src/workloads/orchestrator/plan/network/networks.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const PLAIN = {
  Labels: {},
  Driver: "overlay",
  Options: {},
  Internal: false,
  Attachable: false,
  Ingress: false,
  EnableIPv6: false,
} as const;

function addNetwork(swarm: FakeSwarm, name: string, spec: Partial<NetworkSpec> = {}): void {
  const row = {
    id: name,
    spec: { ...PLAIN, Name: name, ...spec },
    ipam: { Driver: "default", Config: [] },
    driverOptions: {},
  };
  swarm.write([{ table: "networks", seen: 0, put: row }]);
}

function attachedTo(...networks: readonly string[]): {
  readonly TaskTemplate: {
    readonly ForceUpdate: number;
    readonly Networks: readonly { readonly Target: string }[];
  };
} {
  return { TaskTemplate: { ForceUpdate: 0, Networks: networks.map((Target) => ({ Target })) } };
}

describe("a routed task", () => {
  for (const [Driver, expected] of [
    ["bridge", [80]],
    ["overlay", []],
  ] as const)
    it(`has ${expected.length} node ports with the ${Driver} driver, and outlasts a new placement`, async () => {
      await using swarm = new FakeSwarm();
      swarm.addCluster();
      swarm.addNode("n1");
      addNetwork(swarm, "net", { Driver });
      const { TaskTemplate } = attachedTo("net");
      swarm.addService("web", { TaskTemplate, Labels: { "kvorum.route": "shop.test:80" } });
      await swarm.run(1_000);
      const Placement = { Constraints: ["node.hostname==n1"] };
      swarm.setService("web", { TaskTemplate: { ...TaskTemplate, Placement } });
      await swarm.run(1_000);
      const ports = swarm.tasks("web").map((task) => task.ports.map((port) => port.TargetPort));
      assert.deepEqual(ports, [expected]);
    });
});

describe("a released address", () => {
  const listAddresses = (swarm: FakeSwarm, service: string) =>
    swarm.tasks(service).flatMap(({ networks }) => networks[0]?.addresses ?? []);

  async function start(Subnet: string): Promise<FakeSwarm> {
    const swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    addNetwork(swarm, "net", { IPAM: { Driver: "default", Config: [{ Subnet }] } });
    swarm.addService("web", attachedTo("net"));
    await swarm.run(1_000);
    return swarm;
  }

  it("is reused after all unused and older ones, and only within the range", () => {
    const pool = AddressPool.of({ Subnet: "10.0.0.0/24", IPRange: "10.0.0.0/30" }) ?? assert.fail();
    for (const host of [9, 2, 1]) pool.mark(pool.claim(`10.0.0.${host}`) ?? "", false);
    assert.deepEqual(
      Array.from({ length: 4 }, () => pool.take()),
      ["10.0.0.3/24", "10.0.0.2/24", "10.0.0.1/24", undefined],
    );
  });

  it("returns as a virtual IP only to a service of the same name", async () => {
    await using swarm = await start("10.0.0.0/24");
    const { virtualIps } = swarm.service("web").endpoint;
    swarm.removeService("web");
    await swarm.run(5_000);
    for (const name of ["other", "web"]) swarm.addService(name, attachedTo("net"));
    await swarm.run(1_000);
    assert.deepEqual(swarm.service("web").endpoint.virtualIps, virtualIps);
    assert.notDeepEqual(swarm.service("other").endpoint.virtualIps, virtualIps);
  });

  it("passes as a virtual IP to a renamed service that keeps an alias", async () => {
    await using swarm = await start("10.0.0.0/24");
    const spec = attachedTo("net");
    const Networks = spec.TaskTemplate.Networks.map((one) => ({ ...one, Aliases: ["app"] }));
    const aliased = { ...spec, TaskTemplate: { ...spec.TaskTemplate, Networks } };
    swarm.addService("old", aliased);
    await swarm.run(1_000);
    const { virtualIps } = swarm.service("old").endpoint;
    swarm.removeService("old");
    swarm.addService("new", aliased);
    await swarm.run(1_000);
    assert.deepEqual(swarm.service("new").endpoint.virtualIps, virtualIps);
  });

  it("is not reused by later leaders, although its task is deleted", async () => {
    await using swarm = await start("10.244.0.0/16");
    const addresses = new Set<string>();
    for (const name of ["a", "b", "c", "d"]) {
      swarm.addService(name, attachedTo("net"));
      await swarm.run(1_000);
      for (const address of listAddresses(swarm, name)) addresses.add(address);
      swarm.removeService(name);
      await swarm.run(5_000);
      swarm.electLeader();
    }
    assert.equal(addresses.size, 4);
  });

  it("is not reused by a new leader in a small subnet while its task is in the history", async () => {
    await using swarm = await start("10.0.0.0/29");
    for (const ForceUpdate of [1, 2, 3]) {
      swarm.electLeader();
      swarm.setService("web", { TaskTemplate: { ...attachedTo("net").TaskTemplate, ForceUpdate } });
      await swarm.run(10_000);
    }
    assert.equal(new Set(listAddresses(swarm, "web")).size, 4);
  });
});

describe("network allocation", () => {
  it("allocates non-overlapping subnets from the pool and unique VXLAN IDs", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    addNetwork(swarm, "a");
    addNetwork(swarm, "b", {
      IPAM: { Driver: "default", Config: [{ Subnet: "10.0.1.0/24", Gateway: "10.0.1.7" }] },
    });
    addNetwork(swarm, "c");
    addNetwork(swarm, "host", { Driver: "host" });
    await swarm.run(100);
    const networks = ["a", "b", "c", "host"].map((name) => swarm.view.networks.get(name));
    assert.deepEqual(
      networks.map((row) => row?.ipam.Config.map(({ Subnet, Gateway }) => `${Subnet} ${Gateway}`)),
      [["10.0.0.0/24 10.0.0.1"], ["10.0.1.0/24 10.0.1.7"], ["10.0.2.0/24 10.0.2.1"], []],
    );
    assert.equal(
      new Set(networks.slice(0, 3).map((row) => Object.values(row?.driverOptions ?? {})[0])).size,
      3,
    );
  });

  it("allocates subnets round-robin so that a freed subnet is reused last", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster({}, ["10.0.0.0/23", "10.9.0.0/24"]);
    const added = async (name: string): Promise<string | undefined> => {
      addNetwork(swarm, name);
      await swarm.run(100);
      return swarm.view.networks.get(name)?.ipam.Config[0]?.Subnet;
    };
    const remove = (name: string): void =>
      void swarm.write([{ table: "networks", seen: undefined, delete: name }]);
    assert.deepEqual([await added("a"), await added("b")], ["10.0.0.0/24", "10.0.1.0/24"]);
    remove("a");
    assert.equal(await added("c"), "10.9.0.0/24");
    assert.equal(await added("d"), "10.0.0.0/24");
    remove("b");
    assert.equal(await added("e"), "10.0.1.0/24");
    assert.equal(await added("f"), undefined);
  });

  it("reports a subnet allocation failure on the tasks and retries when a subnet is freed", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster({}, ["10.0.0.0/24"]);
    swarm.addNode("n1");
    addNetwork(swarm, "first", {
      IPAM: { Driver: "default", Config: [{ Subnet: "10.0.0.0/25" }] },
    });
    await swarm.run(100);
    addNetwork(swarm, "same", {
      IPAM: { Driver: "default", Config: [{ Subnet: "10.0.0.64/26" }] },
    });
    addNetwork(swarm, "any", {
      EnableIPv6: true,
      IPAM: { Driver: "default", Config: [{ Subnet: "fd00:1::/64" }] },
    });
    for (const name of ["same", "any"]) swarm.addService(name, attachedTo(name));
    await swarm.run(1_000);
    assert.deepEqual(
      ["same", "any"].map((name) => swarm.tasks(name)[0]?.status.error),
      [
        "network same has no subnet: 10.0.0.64/26 overlaps with 10.0.0.0/25 of network first",
        "network any has no subnet: no /24 is free in the cluster's address pools (10.0.0.0/24): give it a subnet",
      ],
    );
    swarm.write([{ table: "networks", seen: undefined, delete: "first" }]);
    await swarm.run(1_000);
    assert.equal(swarm.running("any").length, 1);
    assert.deepEqual(swarm.service("any").endpoint.virtualIps, [
      { networkId: "any", address: "10.0.0.2/24" },
    ]);
    assert.deepEqual(swarm.tasks("any")[0]?.networks[0]?.addresses, [
      "fd00:1::3/64",
      "10.0.0.3/24",
    ]);
    assert.match(
      swarm.tasks("same")[0]?.status.error ?? "",
      /overlaps with 10\.0\.0\.0\/24 of network any$/,
    );
  });

  it("allocates unique addresses to services and tasks across a leader change", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    addNetwork(swarm, "front");
    addNetwork(swarm, "back");
    swarm.addService("web", {
      ...attachedTo("front", "back"),
      Mode: { Replicated: { Replicas: 3 } },
    });
    await swarm.run(1_000);
    swarm.electLeader();
    swarm.addService("api", { ...attachedTo("back"), Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(1_000);
    assert.equal(swarm.running("web").length + swarm.running("api").length, 6);
    const allocated = [
      ...["web", "api"].flatMap((name) =>
        swarm.service(name).endpoint.virtualIps.map(({ address }) => address),
      ),
      ...["web", "api"].flatMap((name) =>
        swarm.tasks(name).flatMap(({ networks }) => networks.flatMap(({ addresses }) => addresses)),
      ),
    ];
    assert.equal(allocated.length, 3 + 9);
    assert.equal(new Set(allocated).size, allocated.length);
  });

  it("allocates unique addresses to standalone containers on attachable networks only", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    addNetwork(swarm, "open", {
      Attachable: true,
      IPAM: { Driver: "default", Config: [{ Subnet: "10.9.9.0/29" }] },
    });
    addNetwork(swarm, "closed");
    await swarm.run(100);
    const attach = (networkId: string, address = ""): Promise<string> =>
      new NetworkAttachmentManager(swarm.context, swarm.controllers).attach({
        nodeId: "n1",
        networkId,
        address,
      });
    assert.equal(await attach("open"), "10.9.9.2/29");
    assert.equal(await attach("open", "10.9.9.4"), "10.9.9.4/29");
    await assert.rejects(attach("closed"), /network closed not manually attachable/);
    for (const address of ["10.9.9.1", "10.9.9.4", "10.1.1.1"])
      await assert.rejects(attach("open", address), /is already in use or is outside network/);
    await new NetworkAttachmentManager(swarm.context, swarm.controllers).name({
      nodeId: "n1",
      networkId: "open",
      address: "10.9.9.4",
      names: ["guest"],
    });
    const { containers } = swarm.view.networks.get("open") ?? {};
    assert.deepEqual(containers, [
      { nodeId: "n1", address: "10.9.9.2/29" },
      { nodeId: "n1", address: "10.9.9.4/29", names: ["guest"] },
    ]);
    swarm.electLeader();
    swarm.addService("web", {
      ...attachedTo("open"),
      EndpointSpec: { Mode: "dnsrr" },
      Mode: { Replicated: { Replicas: 3 } },
    });
    await swarm.run(1_000);
    const allocated = swarm
      .tasks("web")
      .flatMap(({ networks }) => networks.flatMap(({ addresses }) => addresses));
    assert.deepEqual(allocated.sort(), ["10.9.9.3/29", "10.9.9.5/29", "10.9.9.6/29"]);
    await assert.rejects(attach("open"), /network open has no free address/);
    await new NetworkAttachmentManager(swarm.context, swarm.controllers).detach({
      nodeId: "n1",
      networkId: "open",
      address: "10.9.9.4",
    });
    await swarm.run(100);
    assert.equal(await attach("open"), "10.9.9.4/29");
  });

  it("reports address exhaustion on the task and continues when an address is freed", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    // Six usable addresses: one gateway, one VIP and four for tasks.
    addNetwork(swarm, "small", {
      IPAM: { Driver: "default", Config: [{ Subnet: "10.9.9.0/29" }] },
    });
    swarm.addService("web", { ...attachedTo("small"), Mode: { Replicated: { Replicas: 5 } } });
    await swarm.run(1_000);
    assert.equal(swarm.running("web").length, 4);
    const waiting = swarm.tasks("web").find(({ status }) => status.state !== "running");
    assert.equal(waiting?.status.error, "network small has no free address");
    // With no spare address for a new task, the update must stop the old task first.
    swarm.setService("web", { Mode: { Replicated: { Replicas: 4 } } });
    swarm.setService("web", {
      TaskTemplate: { ...attachedTo("small").TaskTemplate, ContainerSpec: { Image: "web:2" } },
    });
    await swarm.run(10_000);
    assert.deepEqual(swarm.images("web"), ["web:2", "web:2", "web:2", "web:2"]);
  });

  it("leaves the addresses of a network free while tasks wait for a node", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    addNetwork(swarm, "small", {
      IPAM: { Driver: "default", Config: [{ Subnet: "10.9.9.0/29" }] },
    });
    const Placement = { Constraints: ["node.id==n2"] };
    swarm.addService("huge", {
      TaskTemplate: { ...attachedTo("small").TaskTemplate, Placement },
      Mode: { Replicated: { Replicas: 10 } },
    });
    await swarm.run(1_000);
    swarm.addService("web", { ...attachedTo("small"), Mode: { Replicated: { Replicas: 1 } } });
    await swarm.run(1_000);
    assert.equal(swarm.running("web").length, 1);
    swarm.addNode("n2");
    await swarm.run(1_000);
    assert.equal(swarm.running("huge").length, 2);
    swarm.setService("web", { Mode: { Replicated: { Replicas: 0 } } });
    await swarm.run(5_000);
    const addresses = swarm.tasks("huge").flatMap(({ networks }) => networks[0]?.addresses ?? []);
    assert.equal(new Set(addresses).size, 3);
  });

  it("lists the networks of a task that waits for a node", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    addNetwork(swarm, "back");
    swarm.addService("web", attachedTo("back"));
    await swarm.run(1_000);
    const task = serializeTask(swarm.view, swarm.tasks("web")[0] ?? assert.fail());
    assert.equal(task.Status.State, "pending");
    assert.match(JSON.stringify(task), /"NetworksAttachments":\[\{"Network":\{"ID":"back"/);
  });

  it("assigns an unused published port when none is specified", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    addNetwork(swarm, "ingress", { Ingress: true });
    const ports = (...published: readonly number[]) => ({
      EndpointSpec: {
        Ports: published.map((PublishedPort) => ({ TargetPort: 80, PublishedPort })),
      },
    });
    swarm.addService("a", ports(30_000));
    await swarm.run(100);
    swarm.addService("b", ports(0));
    swarm.addService("c", ports(0));
    await swarm.run(100);
    assert.deepEqual(
      ["a", "b", "c"].map((name) =>
        swarm.service(name).endpoint.ports.map(({ PublishedPort }) => PublishedPort),
      ),
      [[30_000], [30_001], [30_002]],
    );
    assert.equal(swarm.service("b").endpoint.virtualIps[0]?.networkId, "ingress");
    swarm.setService("b", { Labels: { changed: "yes" } });
    await swarm.run(100);
    assert.equal(swarm.service("b").endpoint.ports[0]?.PublishedPort, 30_001);
  });
});
