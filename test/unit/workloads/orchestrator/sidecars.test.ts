import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, TaskSpec } from "../../../../src/model/workload/index.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm, type FakeSwarmOptions } from "./support/fake-swarm.ts";

function createSwarm(options?: FakeSwarmOptions): FakeSwarm {
  const swarm = new FakeSwarm(options);
  swarm.addCluster();
  for (const name of ["n1", "n2", "n3"]) swarm.addNode(name);
  return swarm;
}

function withTask(task: Partial<TaskSpec>): Partial<ServiceSpec> {
  return { TaskTemplate: { ForceUpdate: 0, ...task } };
}

const SIDECAR = {
  NetworkMode: "none",
  NetworkOwner: { Service: "vpn", Aliases: [] },
  RestartPolicy: { Condition: "none" },
} as const;

/** Asserts that each running task of `app` shares the network of the `vpn` task in its slot. */
function assertPaired(swarm: FakeSwarm, replicas: number): void {
  const list = (name: string) =>
    swarm
      .tasks(name)
      .filter(({ status }) => status.state === "running")
      .sort((a, b) => a.slot - b.slot);
  assert.equal(list("vpn").length, replicas);
  assert.deepEqual(
    list("app").map(({ networkTaskId, nodeId }) => [networkTaskId, nodeId]),
    list("vpn").map(({ id, nodeId }) => [id, nodeId]),
  );
}

describe("a sidecar", () => {
  it("follows its owner through an update, a drain and a node failure, whatever its restart policy", async () => {
    await using swarm = createSwarm();
    const Mode = { Replicated: { Replicas: 2 } };
    swarm.addService("app", { ...withTask(SIDECAR), Mode });
    swarm.addService("vpn", { Mode });
    const getNode = (): string => swarm.running("vpn")[0]?.split("@")[1] ?? "";
    const changes = [
      () => swarm.setImage("vpn", "vpn:2"),
      () => swarm.setNode(getNode(), { Availability: "drain" }),
    ];
    for (const change of [() => undefined, ...changes]) {
      change();
      await swarm.run(4_000);
      assertPaired(swarm, 2);
    }
    const failed = getNode();
    swarm.nodes.get(failed)?.die();
    swarm.setMemberStatus(failed, "failed");
    await swarm.run(15_000);
    assert.equal(swarm.running("app").length, 2);
    assert.deepEqual(swarm.running("app"), swarm.running("vpn"));
  });

  for (const [title, Owner, slot] of [
    [
      "keeps replica 1 of a Compose service",
      { FrontEnd: "compose", Kind: "project", Name: "p" },
      1,
    ],
    ["joins the remaining replica of an owner that lacks slot 1", undefined, 3],
  ] as const)
    it(`${title} after scaling down, and pairs up by number again`, async () => {
      await using swarm = createSwarm({ behaviour: { ready: (task) => task.slot === 3 } });
      const withReplicas = (Replicas: number) => ({ Mode: { Replicated: { Replicas } } });
      swarm.addService("vpn", { ...withReplicas(3), ...(Owner && { Owner }) });
      swarm.addService("app", withTask(SIDECAR));
      await swarm.run(2_000);
      swarm.setService("vpn", withReplicas(1));
      await swarm.run(4_000);
      assert.match(swarm.running("vpn").join(), new RegExp(`^${slot}@n.$`));
      assertPaired(swarm, 1);
      for (const name of ["vpn", "app"]) swarm.setService(name, withReplicas(3));
      await swarm.run(4_000);
      assertPaired(swarm, 3);
    });

  it("waits for a gateway to be ready, and makes the gateway meet its constraints", async () => {
    let isReady = false;
    await using swarm = createSwarm({ behaviour: { ready: () => isReady } });
    swarm.addService("app", withTask({ ...SIDECAR, Placement: { Constraints: ["node.id==n3"] } }));
    swarm.addService("vpn", withTask({ IsGateway: true }));
    await swarm.run(2_000);
    assert.deepEqual([swarm.running("vpn"), swarm.running("app")], [["1@n3"], []]);
    assert.match(swarm.tasks("app")[0]?.status.error ?? "", /waiting for service vpn to be ready/);
    isReady = true;
    await swarm.run(2_000);
    assertPaired(swarm, 1);
  });

  it("lets its owner start once a node meets its constraints", async () => {
    await using swarm = createSwarm();
    const Placement = { Constraints: ["node.labels.disk==big"] };
    swarm.addService("app", withTask({ ...SIDECAR, Placement }));
    swarm.addService("vpn");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("vpn"), []);
    swarm.setNode("n2", { Labels: { disk: "big" } });
    await swarm.run(2_000);
    assert.deepEqual(swarm.running("app"), ["1@n2"]);
  });
});

describe("a task with devices", () => {
  it("waits for the nodes' answers, and starts on the node that gets the device", async () => {
    await using swarm = createSwarm();
    const report = (id: string, state?: "absent" | "data"): void => {
      const node = swarm.view.nodes.get(id) ?? assert.fail();
      const description = { ...(node.description ?? assert.fail()), ReportsVolumes: true };
      const inventory = { volumes: [], ...(state && { paths: { "/dev/zigbee": state } }) };
      const put = { ...omitStoreMetadata(node), description, inventory };
      swarm.write([{ table: "nodes", seen: undefined, put }]);
    };
    const getError = async (): Promise<string> => {
      await swarm.run(1_000);
      return swarm.tasks("hub")[0]?.status.error ?? "";
    };
    for (const id of swarm.nodes.keys()) report(id);
    const Devices = [{ Source: "/dev/zigbee", Target: "/dev/z", Permissions: "rw" }];
    swarm.addService("hub", withTask({ ContainerSpec: { Devices } }));
    assert.equal(await getError(), "looking for a node that has /dev/zigbee");
    assert.deepEqual(swarm.service("hub").searchedPaths, ["/dev/zigbee"]);
    for (const id of swarm.nodes.keys()) report(id, "absent");
    assert.equal(await getError(), "no suitable node (missing device on 3 nodes)");
    report("n2", "data");
    assert.equal(await getError(), "");
    assert.deepEqual(swarm.running("hub"), ["1@n2"]);
    assert.equal(swarm.service("hub").searchedPaths, undefined);
  });
});
