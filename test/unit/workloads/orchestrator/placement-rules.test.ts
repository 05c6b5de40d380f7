import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  LabelSelector,
  TaskAffinity,
  TaskSpec,
} from "../../../../src/model/workload/index.ts";
import { AddressPool } from "../../../../src/workloads/orchestrator/plan/network/networks.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import {
  addVolume,
  budget,
  createSwarm,
  evict,
  explain,
  listActive,
  replicas,
  template,
} from "./support/workloads.ts";

const select = (Key: string, ...Values: string[]): LabelSelector => [
  { Key, Operator: "in", Values },
];

/** Returns the sorted nodes of a service's tasks, with an empty string for a pending task. */
function listNodes(swarm: FakeSwarm, service: string): readonly string[] {
  return listActive(swarm, service)
    .map(({ nodeId }) => nodeId)
    .sort();
}

function withVolumes(...names: string[]): { readonly TaskTemplate: TaskSpec } {
  const Volumes = names.map((Name) => ({ Name, Persistent: { Name } }));
  return { TaskTemplate: template({ Volumes }) };
}

describe("volume objects", () => {
  it("keep a task pending until they exist and are not being removed", async () => {
    await using swarm = createSwarm(2);
    const Volumes = [{ Name: "data", Persistent: { Name: "db", PerSlot: true } }];
    swarm.addService("db", { ...replicas(3), TaskTemplate: template({ Volumes }) });
    await swarm.run(200);
    addVolume(swarm, "db-0");
    addVolume(swarm, "db-1", true);
    await swarm.run(200);
    const [first] = listActive(swarm, "db");
    assert.deepEqual(first?.volumes, [{ name: "data", volumeId: "db-0" }]);
    assert.equal(swarm.view.volumes.get("db-0")?.binding?.nodeId, first?.nodeId);
    assert.match(explain(swarm, "db"), /volume db-1 is being removed.*volume db-2 does not exist/s);
  });

  it("place all tasks that share a volume on the same node, even if the tasks are scheduled in one batch", async () => {
    await using swarm = createSwarm(3);
    await swarm.run(100);
    addVolume(swarm, "shared");
    for (const name of ["a", "b"])
      swarm.addService(name, { ...replicas(2), ...withVolumes("shared") });
    await swarm.run(200);
    const nodeId = swarm.view.volumes.get("shared")?.binding?.nodeId;
    assert.deepEqual([...listNodes(swarm, "a"), ...listNodes(swarm, "b")], Array(4).fill(nodeId));
  });

  it("keep a task pending if they are marked for removal while the task is being scheduled", async () => {
    await using swarm: FakeSwarm = new FakeSwarm({
      tamper: (changes) => {
        if (changes.some(({ table }) => table === "volumes")) addVolume(swarm, "data", true);
        return changes;
      },
    });
    swarm.addNode("n1");
    addVolume(swarm, "data");
    swarm.addService("db", withVolumes("data"));
    await swarm.run(300);
    assert.deepEqual(listNodes(swarm, "db"), [""]);
  });

  it("stay bound to a machine that rejoins under a new node ID", async () => {
    await using swarm = createSwarm(1);
    addVolume(swarm, "data");
    swarm.addService("db", withVolumes("data"));
    await swarm.run(1_000);
    swarm.addNode("n2");
    swarm.write([{ table: "nodes", seen: undefined, delete: "n1" }]);
    await swarm.run(1_000);
    assert.match(explain(swarm, "db"), /volume data is on node n1, which was removed/);
    swarm.addNode("again", { agentId: "n1" });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["1@again"]);
    assert.equal(swarm.view.volumes.get("data")?.binding?.nodeId, "again");
  });

  it("cannot be used by one task if they are on different nodes", async () => {
    await using swarm = createSwarm(2);
    for (const name of ["a", "b"]) {
      addVolume(swarm, name);
      swarm.addService(name, withVolumes(name));
    }
    await swarm.run(200);
    swarm.addService("both", withVolumes("a", "b"));
    await swarm.run(200);
    assert.match(explain(swarm, "both"), /its volumes are on different nodes/);
    assert.match(
      explain(swarm, "both"),
      /a is on .*, b is on .*volume move.*volume restore --node/s,
    );
  });
});

describe("node selectors", () => {
  it("match custom and well-known node labels, and evict only global-service tasks when a node loses a label", async () => {
    await using swarm = createSwarm(2);
    const NodeSelectors = [[...select("disk", "ssd"), ...select("kubernetes.io/arch", "amd64")]];
    const TaskTemplate = template({ Placement: { NodeSelectors } });
    swarm.addService("app", { TaskTemplate });
    swarm.addService("agent", { TaskTemplate, Mode: { Global: {} } });
    await swarm.run(200);
    assert.match(explain(swarm, "app"), /node selector not matched on 2 nodes.*Label n1 or n2/s);
    swarm.setNode("n2", { Labels: { disk: "ssd" } });
    await swarm.run(500);
    assert.deepEqual([listNodes(swarm, "app"), listNodes(swarm, "agent")], [["n2"], ["n2"]]);
    swarm.setNode("n2", { Labels: {} });
    await swarm.run(500);
    assert.deepEqual([listNodes(swarm, "app"), listNodes(swarm, "agent")], [["n2"], []]);
  });

  it("and constraints are evaluated again only when a label that they read changes", async (t) => {
    await using swarm = createSwarm(1);
    const Placement = {
      Constraints: ["node.labels.rack==a"],
      NodeSelectors: [select("disk", "ssd")],
    };
    swarm.addService("app", { TaskTemplate: template({ Placement }) });
    await swarm.run(200);
    // Each attempt to place a task lists the silent agents.
    const attempts = t.mock.method(swarm.silent, Symbol.iterator).mock;
    swarm.setNode("n1", { Labels: { other: "yes" } });
    await swarm.run(200);
    assert.equal(attempts.callCount(), 0);
    swarm.setNode("n1", { Labels: { rack: "a" } });
    await swarm.run(200);
    assert.notEqual(attempts.callCount(), 0);
    assert.match(explain(swarm, "app"), /node selector not matched/);
    swarm.setNode("n1", { Labels: { rack: "a", disk: "ssd" } });
    await swarm.run(500);
    assert.deepEqual(listNodes(swarm, "app"), ["n1"]);
  });
});

describe("affinity rules", () => {
  function withRule(
    app: string,
    target: string,
    rule: Partial<TaskAffinity>,
  ): { readonly TaskTemplate: TaskSpec } {
    const defaults = {
      TopologyKey: "kubernetes.io/hostname",
      Effect: "repel",
      Required: true,
    } as const;
    const Affinities = [{ Selector: select("app", target), ...defaults, ...rule }];
    return { TaskTemplate: template({ Labels: { app }, Placement: { Affinities } }) };
  }

  it("allow one task per zone", async () => {
    await using swarm = createSwarm(4);
    for (const number of [1, 2, 3, 4])
      swarm.setNode(`n${number}`, { Labels: { zone: `z${number % 2}` } });
    swarm.addService("app", { ...replicas(4), ...withRule("app", "app", { TopologyKey: "zone" }) });
    await swarm.run(300);
    assert.deepEqual(listNodes(swarm, "app"), ["", "", "n1", "n2"]);
    assert.match(explain(swarm, "app"), /affinity rules not satisfied on 4 nodes.*another zone/s);
  });

  it("let a pod leave a drained node if it keeps its successor out of the zone", async () => {
    await using swarm = createSwarm(2);
    for (const name of ["n1", "n2"]) swarm.setNode(name, { Labels: { zone: "z" } });
    swarm.addService("app", {
      Owner: { FrontEnd: "kubernetes", Kind: "Deployment", Name: "app" },
      UpdateConfig: budget(1, 0),
      ...withRule("app", "app", { TopologyKey: "zone" }),
    });
    await swarm.run(500);
    assert.deepEqual(swarm.running("app"), ["1@n1"]);
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(800);
    assert.deepEqual(swarm.running("app"), ["1@n2"]);
  });

  it("apply anti-affinity to tasks created later, but only in the same namespace", async () => {
    await using swarm = createSwarm(1);
    swarm.addService("db", withRule("db", "web", {}));
    await swarm.run(300);
    swarm.addService("web", { TaskTemplate: template({ Labels: { app: "web" } }) });
    swarm.addService("other", {
      TaskTemplate: template({ Labels: { app: "web" }, Namespace: "other" }),
    });
    await swarm.run(300);
    assert.deepEqual([listNodes(swarm, "web"), listNodes(swarm, "other")], [[""], ["n1"]]);
  });

  it("schedule a pending task once the task that it has affinity for is scheduled", async () => {
    await using swarm = createSwarm(3);
    swarm.addService("web", withRule("web", "db", { Effect: "attract" }));
    await swarm.run(300);
    assert.deepEqual(listNodes(swarm, "web"), [""]);
    swarm.addService("db", { ...replicas(60), ...withRule("db", "db", { Effect: "attract" }) });
    await swarm.run(300);
    assert.deepEqual(listNodes(swarm, "db"), Array(60).fill(listNodes(swarm, "web")[0]));
  });

  it("leave a running task in place when the task that it has affinity for is gone", async () => {
    await using swarm = createSwarm(2);
    swarm.addService("db", { TaskTemplate: template({ Labels: { app: "db" } }) });
    swarm.addService("web", withRule("web", "db", { Effect: "attract" }));
    await swarm.run(500);
    const { id } = swarm.tasks("web")[0] ?? assert.fail();
    swarm.removeService("db");
    await swarm.run(2_000);
    assert.deepEqual(
      swarm.tasks("web").map((task) => [task.id, task.status.state]),
      [[id, "running"]],
    );
  });

  it("take priority over spreading but never exclude a node when they are preferred rather than required", async () => {
    await using swarm = createSwarm(2);
    swarm.addService("db", { TaskTemplate: template({ Labels: { app: "db" } }) });
    await swarm.run(300);
    swarm.addService("web", { ...replicas(2), ...withRule("web", "db", { Required: false }) });
    await swarm.run(300);
    assert.deepEqual(listNodes(swarm, "web"), ["n2", "n2"]);
    swarm.setNode("n2", { Availability: "pause" });
    evict(swarm, listActive(swarm, "web")[0]);
    await swarm.run(300);
    assert.deepEqual(listNodes(swarm, "web"), ["n1", "n2"]);
  });
});

describe("the scheduler", () => {
  it("places tasks on paused nodes but not on drained nodes when AllowPaused is set", async () => {
    await using swarm = createSwarm(2);
    swarm.setNode("n1", { Availability: "pause" });
    swarm.setNode("n2", { Availability: "drain" });
    swarm.addService("agent", {
      Mode: { Global: {} },
      TaskTemplate: template({ Placement: { AllowPaused: true } }),
    });
    await swarm.run(500);
    assert.deepEqual(swarm.running("agent"), ["0@n1"]);
  });

  for (const [first, second, fits] of [
    ["127.0.0.1", "127.0.0.2", true],
    ["127.0.0.1", "127.0.0.1", false],
    ["127.0.0.1", "", false],
    ["0.0.0.0", "127.0.0.1", false],
  ] as const) {
    it(`${fits ? "shares" : "does not share"} a host port between "${first}" and "${second}"`, async () => {
      await using swarm = createSwarm(1);
      for (const [name, HostIp] of Object.entries({ first, second })) {
        const Ports = [{ TargetPort: 80, PublishedPort: 80, PublishMode: "host", HostIp } as const];
        swarm.addService(name, { EndpointSpec: { Ports } });
        await swarm.run(200);
      }
      assert.deepEqual(listNodes(swarm, "second"), [fits ? "n1" : ""]);
    });
  }

  it("allocates every address of a /16 network exactly once [slow]", () => {
    const pool = AddressPool.of({ Subnet: "10.244.0.0/16", Gateway: "10.244.0.1" });
    const addresses = new Set(Array.from({ length: 65_533 }, () => pool?.take()));
    assert(addresses.size === 65_533 && !addresses.has(undefined));
    assert.equal(pool?.take(), undefined);
    pool?.mark("10.244.200.0/16", false);
    assert.equal(pool?.take(), "10.244.200.0/16");
  });
});
