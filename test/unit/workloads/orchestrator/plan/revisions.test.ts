import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getRevisionHealth } from "../../../../../src/model/workload/index.ts";
import { diffClusterEvents } from "../../../../../src/workloads/orchestrator/cluster-events.ts";
import type { FakeSwarm } from "../support/fake-swarm.ts";
import { createSwarm, listActive, SECOND, template, updateConfig } from "../support/workloads.ts";

/** Deploys each image for a second, which is long enough for its task to become ready. */
async function deploy(images: readonly string[]) {
  const crashed = new Set<string>();
  const swarm = createSwarm(1, { ends: ({ id }) => (crashed.has(id) ? "failed" : undefined) });
  const UpdateConfig = updateConfig({ Order: "start-first", Monitor: 5 * SECOND });
  swarm.addService("web", { TaskTemplate: template(), UpdateConfig });
  await swarm.run(1_000);
  for (const image of images) {
    swarm.setImage("web", image);
    await swarm.run(1_000);
  }
  const crash = (): void => {
    for (const { id } of listActive(swarm, "web")) crashed.add(id);
  };
  return Object.assign(swarm, { crash });
}

function rollBack(swarm: FakeSwarm): string | undefined {
  swarm.rollBack("web");
  return swarm.service("web").spec.TaskTemplate.ContainerSpec?.Image;
}

function getHealth(swarm: FakeSwarm): string | undefined {
  return getRevisionHealth(swarm.service("web"))?.state;
}

describe("a rollback", () => {
  for (const isRecorded of [true, false]) {
    it(`returns to a version that was ready for less than its monitor period (health recorded: ${isRecorded})`, async () => {
      await using swarm = await deploy([]);
      await swarm.run(5_000);
      for (const image of ["app:2", "app:3"]) {
        swarm.setImage("web", image);
        await swarm.run(1_000);
      }
      if (!isRecorded) swarm.dropRolloutRecords("web");
      assert.equal(rollBack(swarm), "app:2");
    });

    it(`skips a version that never became ready (health recorded: ${isRecorded})`, async () => {
      await using swarm = await deploy(["broken", "app:3"]);
      if (!isRecorded) swarm.dropRolloutRecords("web");
      assert.equal(rollBack(swarm), "app:1");
    });
  }

  it("skips a version that failed in its monitor period after it was superseded", async () => {
    await using swarm = await deploy(["app:2", "broken"]);
    swarm.crash();
    await swarm.run(500);
    assert.equal(rollBack(swarm), "app:1");
  });

  it("is refused before the first update", async () => {
    await using swarm = await deploy([]);
    assert.throws(() => rollBack(swarm), /no such version/);
  });
});

describe("the health of a revision", () => {
  it("is still monitored on a node whose clock is behind", async () => {
    await using swarm = await deploy([]);
    const node = swarm.nodes.get("n1") ?? assert.fail();
    const step = node.step.bind(node);
    node.step = (tasks, now, wall = now) => step(tasks, now, wall - 240_000);
    swarm.setImage("web", "app:2");
    await swarm.run(2_000);
    assert.equal(getHealth(swarm), "healthy");
    swarm.crash();
    await swarm.run(2_000);
    assert.equal(getHealth(swarm), "failing");
  });

  it("is recorded without a Docker event", async () => {
    await using swarm = await deploy([]);
    const before = swarm.view;
    assert.equal(getHealth(swarm), undefined);
    await swarm.run(1_000);
    assert.equal(getHealth(swarm), "healthy");
    assert.deepEqual(diffClusterEvents(before, swarm.view), []);
  });

  it("is revoked by an early failure, and is final once a task outlasts the monitor period", async () => {
    await using swarm = await deploy(["app:2"]);
    const states = [getHealth(swarm)];
    for (const crashes of [true, false, true]) {
      if (crashes) swarm.crash();
      await swarm.run(3_500);
      states.push(getHealth(swarm));
    }
    assert.deepEqual(states, ["healthy", "failing", "healthy", "healthy"]);
  });
});

describe("a global service's update whose new task has not started", () => {
  async function startUpdate() {
    let canStart = true;
    const swarm = createSwarm(1, { starts: () => canStart });
    swarm.addService("web", { TaskTemplate: template(), Mode: { Global: {} } });
    await swarm.run(10_000);
    canStart = false;
    swarm.setImage("web", "app:2");
    await swarm.run(2_000);
    return Object.assign(swarm, { allowStarts: () => (canStart = true) });
  }

  it("waits while all of its nodes are down", async () => {
    await using swarm = await startUpdate();
    const { nodeId } = swarm.tasks("web")[0] ?? assert.fail();
    swarm.setMemberStatus(nodeId, "failed");
    await swarm.run(60_000);
    assert.equal(swarm.service("web").updateStatus?.state, "updating");
    swarm.setMemberStatus(nodeId, "alive");
    swarm.allowStarts();
    await swarm.run(60_000);
    assert.equal(swarm.service("web").updateStatus?.state, "completed");
  });

  it("does not become a rollback target when a drain completes it", async () => {
    await using swarm = await startUpdate();
    swarm.setNode(swarm.tasks("web")[0]?.nodeId ?? "", { Availability: "drain" });
    await swarm.run(10_000);
    swarm.setImage("web", "app:3");
    assert.equal(rollBack(swarm), "app:1");
  });
});
