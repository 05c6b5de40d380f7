import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isTaskReady, type ServiceSpec } from "../../../../../src/model/workload/index.ts";
import { FakeSwarm } from "../support/fake-swarm.ts";
import { summarize } from "../support/views.ts";
import {
  budget,
  countReady,
  createSwarm,
  evict,
  listActive,
  listImagesBySlot,
  replicas,
  SECOND,
  template,
  updateConfig,
} from "../support/workloads.ts";

const LOSSES: Record<string, (swarm: FakeSwarm) => void> = {
  "an eviction": (swarm) => {
    for (const task of listActive(swarm, "web").filter(isTaskReady)) evict(swarm, task);
  },
  "a node failure": (swarm) => {
    swarm.nodes.get("n1")?.die();
    swarm.setMemberStatus("n1", "failed");
  },
};

describe("a budgeted update to a broken version [slow]", () => {
  for (const [loss, lose] of Object.entries(LOSSES))
    for (const [count, surge, unavailable] of [
      [1, 1, 0],
      [4, 1, 1],
      [3, 0, 1],
    ] as const)
      it(`keeps ${count - unavailable} of ${count} replicas ready after ${loss}`, async () => {
        await using swarm = createSwarm(1);
        swarm.addService("web", { ...replicas(count), UpdateConfig: budget(surge, unavailable) });
        await swarm.run(2_000);
        swarm.addNode("n2");
        swarm.setImage("web", "broken");
        await swarm.run(2_000);
        const before = new Set(listActive(swarm, "web").map(({ id }) => id));
        lose(swarm);
        await swarm.run(20_000);
        const recreated = listActive(swarm, "web").filter(({ id }) => !before.has(id));
        assert.equal(recreated.filter(isTaskReady).length, count - unavailable);
        assert.equal(listActive(swarm, "web").length, count + surge);
        swarm.setImage("web", "app:2");
        await swarm.run(6_000);
        assert.deepEqual(listImagesBySlot(swarm, "web"), Array(count).fill("app:2"));
      });
});

it("keeps the surge limit when a stalled rollout is superseded during a failover", async () => {
  const readyIds = new Set<string>();
  await using swarm = createSwarm(2, { ready: ({ id }) => readyIds.has(id) });
  swarm.addService("web", { ...replicas(2), TaskTemplate: template(), UpdateConfig: budget(1, 0) });
  await swarm.run(500);
  for (const { id } of listActive(swarm, "web")) readyIds.add(id);
  swarm.addNode("n3");
  await swarm.run(500);
  // The rollout stalls in the second slot, and the first slot loses its node.
  swarm.setImage("web", "app:2");
  await swarm.run(500);
  const lost = listActive(swarm, "web")[0] ?? assert.fail();
  swarm.setMemberStatus(swarm.view.nodes.get(lost.nodeId)?.agentName ?? assert.fail(), "failed");
  await swarm.run(3_000);
  swarm.setImage("web", "app:3");
  await swarm.run(3_000);
  const images = listActive(swarm, "web")
    .filter(({ id }) => id !== lost.id)
    .map(({ spec }) => spec.ContainerSpec?.Image);
  assert.deepEqual(images.sort(), ["app:1", "app:1", "app:3"]);
});

it("keeps the surge limit when a drain is canceled after a reverted update", async () => {
  const readyIds = new Set<string>();
  await using swarm = createSwarm(1, { ready: ({ id }) => readyIds.has(id) });
  swarm.addService("web", { ...replicas(2), TaskTemplate: template(), UpdateConfig: budget(1, 0) });
  await swarm.run(500);
  for (const { id } of listActive(swarm, "web")) readyIds.add(id);
  // Reverting gives the same spec a new index, which the drain's replacements get.
  swarm.setImage("web", "broken");
  swarm.setImage("web", "app:1");
  swarm.addNode("n2");
  await swarm.run(500);
  swarm.setNode("n1", { Availability: "drain" });
  await swarm.run(500);
  swarm.setImage("web", "app:2");
  swarm.setNode("n1", { Availability: "active" });
  await swarm.run(3_000);
  assert.deepEqual(listImagesBySlot(swarm, "web").toSorted(), ["app:1", "app:1", "app:2"]);
  assert.equal(countReady(swarm, "web"), 2);
});

const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;

/** Starts three replicas, and then an update to `image`. The image `exits` fails at once. */
async function startUpdate(spec: Partial<ServiceSpec>, image: string) {
  const crashed = new Set<string>();
  const swarm = createSwarm(1, {
    ends: (task) =>
      crashed.has(task.id) || task.spec.ContainerSpec?.Image === "exits" ? "failed" : undefined,
  });
  swarm.addService("web", { ...replicas(3), TaskTemplate: template(), ...spec });
  await swarm.run(6_000);
  swarm.addNode("n2");
  swarm.setImage("web", image);
  await swarm.run(2_000);
  const crash = (): void => {
    for (const { id } of listActive(swarm, "web").filter(isTaskReady)) crashed.add(id);
  };
  return Object.assign(swarm, { crash });
}

describe("a Compose service whose update does not finish", () => {
  for (const [Order, image, ready] of [
    ["start-first", "exits", 3],
    ["start-first", "broken", 3],
    ["stop-first", "exits", 2],
  ] as const)
    for (const loss of ["a crash", ...Object.keys(LOSSES)])
      it(`keeps ${ready} old replicas after ${loss} (${Order}, ${image}) [slow]`, async () => {
        await using swarm = await startUpdate(
          { Owner, UpdateConfig: updateConfig({ Order }) },
          image,
        );
        const before = new Set(listActive(swarm, "web").map(({ id }) => id));
        (LOSSES[loss] ?? swarm.crash)(swarm);
        await swarm.run(20_000);
        const replaced = listActive(swarm, "web").filter(({ id }) => !before.has(id));
        assert.equal(replaced.filter(isTaskReady).length, ready);
        swarm.setImage("web", "app:2");
        await swarm.run(12_000);
        assert.deepEqual(listImagesBySlot(swarm, "web"), Array(3).fill("app:2"));
      });

  it("is critical only while none of its old replicas is ready [slow]", async () => {
    const UpdateConfig = updateConfig({ Order: "start-first" });
    await using swarm = await startUpdate({ Owner, UpdateConfig }, "exits");
    await swarm.run(20_000);
    const listProblems = (): readonly string[] =>
      summarize(swarm).problems.map(({ Code, Severity }) => `${Code} ${Severity}`);
    assert.deepEqual(listProblems(), ["task-failed warning", "update-paused warning"]);
    for (const { id, modifyIndex, status } of listActive(swarm, "web").filter(isTaskReady)) {
      const unready = { ...status, ready: false, readyChangedAt: swarm.clock.wall() };
      await swarm.context.report([{ taskId: id, seen: modifyIndex, status: unready }]);
    }
    assert.ok(listProblems().includes("task-unready critical"), String(listProblems()));
  });

  it("returns with its old replicas after a stop, and scales in proportion [slow]", async () => {
    await using swarm = await startUpdate({ Owner }, "exits");
    const readyCounts: number[] = [];
    for (const edit of [{ Suspended: true }, { Suspended: false }, replicas(6), replicas(1)]) {
      swarm.setService("web", edit);
      await swarm.run(2_000);
      readyCounts.push(countReady(swarm, "web"));
    }
    assert.deepEqual(readyCounts, [0, 2, 4, 1]);
  });
});

it("a Swarm service replaces a crashed task with the version of its paused update", async () => {
  await using swarm = await startUpdate({}, "exits");
  swarm.crash();
  await swarm.run(2_000);
  assert.equal(countReady(swarm, "web"), 0);
});

for (const version of [undefined, 1])
  it(`a rollback to version ${version ?? "previous"} runs it, although it was stopped when replaced [slow]`, async () => {
    await using swarm = createSwarm(1);
    swarm.addService("web", { ...replicas(3), TaskTemplate: template(), Owner });
    await swarm.run(6_000);
    swarm.setService("web", { Suspended: true });
    swarm.setImage("web", "app:2");
    swarm.setService("web", { Suspended: false });
    await swarm.run(4_000);
    swarm.rollBack("web", version);
    await swarm.run(4_000);
    assert.deepEqual(listImagesBySlot(swarm, "web"), Array(3).fill("app:1"));
  });

for (const taskHistory of [5, 0])
  it(`a node that is drained during a rollout returns with the revision that served (history ${taskHistory})`, async () => {
    await using swarm = new FakeSwarm({
      behaviour: { ready: ({ spec }) => spec.ContainerSpec?.Image !== "broken" },
    });
    swarm.addCluster({ TaskHistoryRetentionLimit: taskHistory });
    for (const node of ["n1", "n2"]) swarm.addNode(node);
    const UpdateConfig = updateConfig({ Order: "start-first", Parallelism: 2 });
    swarm.addService("web", {
      Mode: { Global: {} },
      TaskTemplate: template(),
      Owner,
      UpdateConfig,
    });
    await swarm.run(1_000);
    swarm.setImage("web", "broken");
    await swarm.run(500);
    await drainAndReactivate(swarm);
    assert.deepEqual(swarm.images("web"), ["app:1", "app:1", "broken", "broken"]);
  });

async function drainAndReactivate(swarm: FakeSwarm, drainedMs = 1_000): Promise<void> {
  swarm.setNode("n1", { Availability: "drain" });
  await swarm.run(drainedMs);
  swarm.setNode("n1", { Availability: "active" });
  await swarm.run(1_500);
}

for (const [image, nodes, expected] of [
  ["app:2", 2, ["app:2", "app:2"]],
  ["broken", 1, ["app:1", "broken"]],
] as const)
  it(`a long drain of one of ${nodes} nodes during a rollout to ${image} ends with ${expected}`, async () => {
    await using swarm = createSwarm(nodes);
    const UpdateConfig = updateConfig({ Order: "start-first", Monitor: SECOND });
    swarm.addService("web", {
      Mode: { Global: {} },
      TaskTemplate: template(),
      Owner,
      UpdateConfig,
    });
    await swarm.run(1_000);
    swarm.setImage("web", image);
    await swarm.run(300);
    await drainAndReactivate(swarm, 3_000);
    assert.deepEqual(swarm.images("web"), expected);
    const oldTasks = swarm.tasks("web").filter(({ spec }) => spec.ContainerSpec?.Image === "app:1");
    assert.equal(oldTasks.length, 2);
  });

it("a paused rollout from before log version 9 keeps its tasks and their revisions", async () => {
  await using swarm = await startUpdate(
    { Owner, UpdateConfig: updateConfig({ Order: "start-first" }) },
    "exits",
  );
  assert.equal(swarm.service("web").updateStatus?.state, "paused");
  swarm.dropRolloutRecords("web");
  const before = swarm.tasks("web");
  swarm.electLeader();
  await swarm.run(1_000);
  assert.deepEqual(swarm.tasks("web"), before);
  for (const Suspended of [true, false]) {
    swarm.setService("web", { Suspended });
    await swarm.run(1_000);
  }
  assert.deepEqual(swarm.images("web"), Array(3).fill("app:1"));
});

it("a slot that loses both revisions of a paused update returns to the one that served", async () => {
  let failingId: string | undefined;
  await using swarm = createSwarm(2, {
    ends: ({ id }) => (id === failingId ? "failed" : undefined),
  });
  const UpdateConfig = updateConfig({ Order: "start-first", Parallelism: 2 });
  swarm.addService("web", { Mode: { Global: {} }, TaskTemplate: template(), Owner, UpdateConfig });
  await swarm.run(2_000);
  swarm.setImage("web", "broken");
  await swarm.run(500);
  const [failing, unready] = listActive(swarm, "web").filter((task) => !isTaskReady(task));
  const node = swarm.view.nodes.get(unready?.nodeId ?? "")?.agentName ?? assert.fail();
  swarm.setNode(node, { Availability: "drain" });
  await swarm.run(500);
  failingId = failing?.id;
  await swarm.run(2_000);
  assert.equal(countReady(swarm, "web"), 1);
  swarm.setNode(node, { Availability: "active" });
  await swarm.run(2_000);
  assert.equal(countReady(swarm, "web"), 2);
});

it("never starts a revision that was superseded while it waited for a dependency", async () => {
  await using swarm = createSwarm(1);
  const DependsOn = [{ Service: "db", Condition: "started" }] as const;
  swarm.addService("web", { ...replicas(2), Owner, DependsOn, TaskTemplate: template() });
  await swarm.run(500);
  swarm.setImage("web", "app:2");
  const assignedImages = new Set<string | undefined>();
  const recordImages = () => {
    for (const { nodeId, spec } of swarm.tasks("web"))
      if (nodeId !== "") assignedImages.add(spec.ContainerSpec?.Image);
  };
  await swarm.run(500, recordImages);
  swarm.addService("db");
  await swarm.run(3_000, recordImages);
  assert.deepEqual([...assignedImages], ["app:2"]);
  assert.equal(countReady(swarm, "web"), 2);
});
