import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceMode } from "../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import { shouldTaskRun } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const ONE: ServiceMode = { Replicated: { Replicas: 1 } };

/** Returns the maximum number of running containers in any one slot of the service `app`. */
function maxContainersPerSlot(swarm: FakeSwarm): number {
  const running = new Set([...swarm.nodes.values()].flatMap((node) => node.running));
  const slots = swarm
    .tasks("app")
    .flatMap(({ id, slot, nodeId }) => (running.has(id) ? [slot || nodeId] : []));
  return Math.max(0, ...slots.map((slot) => slots.filter((other) => other === slot).length));
}

async function drainBriefly(swarm: FakeSwarm): Promise<void> {
  swarm.setNode("n1", { Availability: "drain" });
  await swarm.run(200);
  swarm.setNode("n1", { Availability: "active" });
}

const REPLACEMENTS: readonly (readonly [
  name: string,
  mode: ServiceMode,
  replace: (swarm: FakeSwarm) => Promise<void> | void,
])[] = [
  ["an update", ONE, (swarm) => swarm.setImage("app", "app:2")],
  ["an update of a global service", { Global: {} }, (swarm) => swarm.setImage("app", "app:2")],
  [
    "a rollback during an update",
    ONE,
    async (swarm) => {
      swarm.setImage("app", "app:2");
      await swarm.run(500);
      swarm.rollBack("app");
    },
  ],
  [
    "scaling down and up",
    ONE,
    async (swarm) => {
      swarm.setService("app", { Mode: { Replicated: { Replicas: 0 } } });
      await swarm.run(200);
      swarm.setService("app", { Mode: ONE });
    },
  ],
  ["a short drain", ONE, drainBriefly],
  ["a short drain of a global service", { Global: {} }, drainBriefly],
  [
    "a forced job run",
    { ReplicatedJob: {} },
    (swarm) => swarm.setService("app", { TaskTemplate: { ForceUpdate: 1 } }),
  ],
  [
    "a forced global job run",
    { GlobalJob: {} },
    (swarm) => swarm.setService("app", { TaskTemplate: { ForceUpdate: 1 } }),
  ],
  [
    "rebalancing",
    { Replicated: { Replicas: 2 } },
    (swarm) => {
      swarm.addNode("n2");
      swarm.putService({ ...swarm.service("app"), rebalanceAt: swarm.clock.wall() });
    },
  ],
];

describe("a stop-first slot", () => {
  for (const [name, Mode, replace] of REPLACEMENTS) {
    it(`never runs two tasks during ${name}`, async () => {
      await using swarm = new FakeSwarm({ behaviour: { stopMs: 5_000 } });
      swarm.addNode("n1");
      swarm.addService("app", { Mode });
      await swarm.run(500);
      const before = new Set(swarm.tasks("app").map(({ id }) => id));
      await replace(swarm);
      await swarm.run(7_000, () => assert(maxContainersPerSlot(swarm) <= 1));
      assert(
        swarm.tasks("app").some(({ id, status }) => !before.has(id) && status.state === "running"),
      );
    });
  }

  it("waits for a slow old task to stop without counting the wait toward the update deadline", async () => {
    await using swarm = new FakeSwarm({ behaviour: { stopMs: 85_000 } });
    swarm.addNode("n1");
    const TaskTemplate = { ForceUpdate: 0, ContainerSpec: { StopGracePeriod: 300e9 } };
    swarm.addService("app", {
      TaskTemplate,
      Labels: { [SERVICE_OPTION_LABELS.updateDeadlineMs]: "30s" },
    });
    await swarm.run(500);
    swarm.setService("app", { TaskTemplate: { ...TaskTemplate, ForceUpdate: 1 } });
    await swarm.run(95_000, () => assert(maxContainersPerSlot(swarm) <= 1));
    assert.equal(swarm.service("app").updateStatus?.state, "completed");
  });

  it("waits for an old task that never started until its node confirms that", async () => {
    await using swarm = new FakeSwarm();
    const first = swarm.addNode("n1");
    first.connected = false;
    swarm.addService("app");
    await swarm.run(200);
    swarm.addNode("n2");
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(11_000);
    assert.equal(swarm.tasks("app").find(shouldTaskRun)?.desiredState, "ready");
    first.connected = true;
    await swarm.run(2_000);
    assert.deepEqual(swarm.running("app"), ["1@n2"]);
  });

  it("keeps waiting for an old task with a volume, whose start may be unreported", async () => {
    await using swarm = new FakeSwarm();
    const node = swarm.addNode("n1");
    await swarm.run(500);
    node.connected = false;
    const Mounts = [{ Type: "volume", Source: "data", Target: "/data" } as const];
    const TaskTemplate = { ForceUpdate: 0, ContainerSpec: { Mounts } };
    swarm.addService("app", { Mode: { Global: {} }, TaskTemplate });
    await swarm.run(200);
    await drainBriefly(swarm);
    await swarm.run(11_000);
    assert.equal(swarm.tasks("app").find(shouldTaskRun)?.desiredState, "ready");
    node.connected = true;
    await swarm.run(2_000);
    assert.equal(swarm.running("app").length, 1);
  });

  it("is not rescheduled while an unresponsive node may have written to its volume", async () => {
    await using swarm = new FakeSwarm();
    const first = swarm.addNode("n1");
    await swarm.run(500);
    first.connected = false;
    const Mounts = [{ Type: "volume", Source: "data", Target: "/data" } as const];
    swarm.addService("app", { TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Mounts } } });
    await swarm.run(200);
    swarm.addNode("n2");
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(11_000);
    swarm.addNode("n3");
    await swarm.run(2_000);
    assert.deepEqual(swarm.running("app"), []);
    // The node reports that the task never started, so the slot has no data.
    first.connected = true;
    await swarm.run(2_000);
    assert.equal(swarm.running("app").length, 1);
  });
});
