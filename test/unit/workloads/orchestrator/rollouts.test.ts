import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isTaskTerminal } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import {
  budget,
  countReady,
  createSwarm,
  evict,
  explain,
  listActive,
  listImagesBySlot,
  replicas,
  SECOND,
  template,
  updateConfig,
} from "./support/workloads.ts";

describe("readiness", () => {
  it("is stored with the time of its last change and reported by `why`", async () => {
    let isReady = false;
    await using swarm = createSwarm(1, { ready: () => isReady });
    const timing = {
      InitialDelay: 0,
      Interval: 1,
      Timeout: 1,
      SuccessThreshold: 1,
      FailureThreshold: 1,
    };
    const Probes = { Readiness: { ...timing, Tcp: { Port: 80 } } };
    swarm.addService("app", { TaskTemplate: template({ ContainerSpec: { Probes } }) });
    await swarm.run(1_000);
    assert.equal(listActive(swarm, "app")[0]?.status.readyChangedAt, undefined);
    assert.match(explain(swarm, "app"), /1 is not ready; container main fails its readiness probe/);
    for (isReady of [true, false, true]) {
      await swarm.run(50);
      const { ready, readyChangedAt } = listActive(swarm, "app")[0]?.status ?? {};
      assert.deepEqual([ready, readyChangedAt], [isReady, swarm.clock.wall()]);
    }
  });

  it("keeps its timestamp when only a container's restart count changes", async () => {
    let restarts = 0;
    await using swarm = createSwarm(1, { restarts: () => restarts });
    swarm.addService("app");
    await swarm.run(1_000);
    const before = listActive(swarm, "app")[0]?.status.readyChangedAt;
    restarts = 2;
    await swarm.run(100);
    assert.match(explain(swarm, "app"), /container main has restarted 2 times/);
    assert.equal(listActive(swarm, "app")[0]?.status.readyChangedAt, before);
  });

  for (const config of [updateConfig({ Order: "start-first" }), budget(1, 0)]) {
    it(`keeps the old task until the new one has been ready for MinReady in a ${config.Budget ? "surge" : "start-first"} update`, async () => {
      await using swarm = createSwarm(2);
      const UpdateConfig = { ...config, MinReady: 3 * SECOND };
      swarm.addService("app", { TaskTemplate: template(), UpdateConfig });
      await swarm.run(5_000);
      swarm.setImage("app", "app:2");
      await swarm.run(3_500);
      assert.deepEqual(swarm.images("app"), ["app:1", "app:2"]);
      await swarm.run(1_000);
      assert.deepEqual(swarm.images("app"), ["app:2"]);
    });
  }

  it("causes unready replicas to be removed first when a service is scaled down", async () => {
    await using swarm = createSwarm(3, { ready: ({ slot }) => slot !== 1 });
    swarm.addService("app", replicas(3));
    await swarm.run(1_000);
    swarm.setService("app", replicas(2));
    await swarm.run(500);
    assert.equal(countReady(swarm, "app"), 2);
  });
});

describe("an update with a budget [slow]", () => {
  for (const [surge, unavailable] of [
    [1, 0],
    [0, 1],
    [2, 1],
    [0, 3],
  ] as const) {
    for (const Mode of [replicas(5).Mode, { Global: {} }]) {
      it(`allows up to ${surge} extra tasks and ${unavailable} unavailable tasks in ${Object.keys(Mode)} mode`, async () => {
        await using swarm = createSwarm(5);
        swarm.addService("app", {
          Mode,
          TaskTemplate: template(),
          UpdateConfig: budget(surge, unavailable),
        });
        await swarm.run(1_500);
        swarm.setImage("app", "app:2");
        let [most, fewest] = [5, 5];
        await swarm.run(7_000, () => {
          most = Math.max(most, listActive(swarm, "app").length);
          fewest = Math.min(fewest, countReady(swarm, "app"));
        });
        assert.deepEqual([most, fewest], [5 + surge, 5 - unavailable]);
        assert.deepEqual(swarm.images("app"), Array(5).fill("app:2"));
        assert.equal(swarm.service("app").updateStatus?.state, "completed");
      });
    }
  }

  for (const fix of ["a new version", "a rollback"]) {
    it(`ignores the update deadline and waits until ${fix} replaces the unready tasks`, async () => {
      await using swarm = createSwarm(2);
      const Labels = { "kvorum.update.deadline": "1s" };
      swarm.addService("app", {
        ...replicas(3),
        Labels,
        TaskTemplate: template(),
        UpdateConfig: budget(1, 1),
      });
      await swarm.run(1_500);
      swarm.setImage("app", "broken");
      await swarm.run(5_000);
      assert.deepEqual(swarm.images("app"), ["app:1", "app:1", "broken", "broken"]);
      assert.equal(swarm.service("app").updateStatus?.state, "updating");
      if (fix === "a rollback") swarm.rollBack("app");
      else swarm.setImage("app", "app:3");
      await swarm.run(5_000, () => assert(countReady(swarm, "app") >= 2));
      assert.deepEqual(
        swarm.images("app"),
        Array(3).fill(fix === "a rollback" ? "app:1" : "app:3"),
      );
      assert.match(swarm.service("app").updateStatus?.state ?? "", /completed/);
    });
  }

  it("keeps the old task while its replacement fails or does not fit", async () => {
    await using swarm = createSwarm(1, {
      prepares: ({ spec }) => spec.ContainerSpec?.Image !== "broken",
    });
    const reserve = (gib: number) => ({
      Resources: { Reservations: { MemoryBytes: gib * 2 ** 30 } },
    });
    swarm.addService("app", { TaskTemplate: template(reserve(3)), UpdateConfig: budget(1, 0) });
    await swarm.run(1_500);
    swarm.setImage("app", "broken");
    await swarm.run(7_000, () => assert.equal(countReady(swarm, "app"), 1));
    swarm.setService("app", { TaskTemplate: template(reserve(6)) });
    await swarm.run(2_000, () => assert.equal(countReady(swarm, "app"), 1));
  });

  it("replaces tasks when only the placement changes", async () => {
    await using swarm = createSwarm(1);
    swarm.addService("app", { TaskTemplate: template(), UpdateConfig: budget(1, 0) });
    await swarm.run(1_500);
    const Placement = { Constraints: ["node.id==n1"] };
    swarm.setService("app", { TaskTemplate: template({ Placement }) });
    await swarm.run(1_500);
    assert.deepEqual(
      listActive(swarm, "app").map(({ spec }) => spec.Placement),
      [Placement],
    );
  });

  it("creates no new task until all old tasks have ended when the strategy is Recreate", async () => {
    await using swarm = createSwarm(2, { stopMs: 2_000 });
    swarm.addService("app", {
      ...replicas(3),
      TaskTemplate: template(),
      UpdateConfig: updateConfig({ Recreate: true }),
    });
    await swarm.run(1_500);
    swarm.setImage("app", "app:2");
    await swarm.run(4_000, () => {
      const live = swarm.tasks("app").filter((task) => !isTaskTerminal(task));
      assert(new Set(live.map(({ specIndex }) => specIndex)).size <= 1);
    });
    assert.deepEqual(swarm.images("app"), Array(3).fill("app:2"));
    assert.equal(swarm.service("app").updateStatus?.state, "completed");
  });

  for (const [name, config, expected] of [
    ["its old version below the partition", { Partition: 2 }, ["app:1", "app:1", "app:2"]],
    ["the new version in a manual update", { Manual: true }, ["app:2", "app:1", "app:1"]],
  ] as const) {
    it(`replaces an evicted task with ${name}`, async () => {
      await using swarm = createSwarm(2);
      swarm.addService("app", {
        ...replicas(3),
        Identity: "parallel",
        TaskTemplate: template(),
        UpdateConfig: updateConfig(config),
      });
      await swarm.run(1_500);
      swarm.setImage("app", "app:2");
      await swarm.run(2_000);
      evict(swarm, listActive(swarm, "app")[0]);
      await swarm.run(2_000);
      assert.deepEqual(listImagesBySlot(swarm, "app"), expected);
      swarm.setService("app", { UpdateConfig: updateConfig({}) });
      await swarm.run(4_000);
      assert.deepEqual(swarm.images("app"), Array(3).fill("app:2"));
    });
  }
});

describe("an evicted task", () => {
  it("is replaced in the same slot while it is still stopping, regardless of the restart policy", async () => {
    await using swarm = createSwarm(2, { stopMs: 9_000, ready: ({ slot }) => slot !== 1 });
    const TaskTemplate = template({ RestartPolicy: { Condition: "none" } });
    swarm.addService("app", { ...replicas(3), TaskTemplate, UpdateConfig: budget(1, 0) });
    await swarm.run(1_000);
    swarm.setService("app", replicas(2));
    await swarm.run(100);
    evict(swarm, listActive(swarm, "app")[1]);
    await swarm.run(600);
    assert.deepEqual(
      swarm.running("app").map((text) => text[0]),
      ["2", "3"],
    );
  });
});

describe("an evicted replica of a stuck rollout", () => {
  for (const image of ["app:1", "broken"])
    it(`returns with ${image} after the quota has refused its replacement`, async () => {
      await using swarm = createSwarm(2);
      const UpdateConfig = budget(0, 1);
      swarm.addService("app", { ...replicas(3), TaskTemplate: template(), UpdateConfig });
      await swarm.run(1_000);
      swarm.setImage("app", "broken");
      await swarm.run(2_000);
      const listImages = () =>
        listActive(swarm, "app")
          .map(({ slot, spec }) => `${slot} ${spec.ContainerSpec?.Image}`)
          .sort();
      const before = listImages();
      let isFull = true;
      swarm.limitPlans(({ seen }) => !isFull || seen !== 0);
      const known = new Set(swarm.tasks("app").map(({ id }) => id));
      const task = listActive(swarm, "app").find(({ spec }) => spec.ContainerSpec?.Image === image);
      evict(swarm, task ?? assert.fail());
      await swarm.run(2_000);
      assert.equal(listImages().length, 2);
      isFull = false;
      await swarm.run(10_000);
      const added = swarm.tasks("app").filter(({ id }) => !known.has(id));
      assert.deepEqual(
        added.map(({ spec, reason }) => [spec.ContainerSpec?.Image, reason?.by]),
        [[image, "scale"]],
      );
      assert.deepEqual(listImages(), before);
    });
});

describe("a stop that conflicts with a task's report", () => {
  it("leaves two tasks in the slot of a superseded update, even if the quota refuses a part of the write", async () => {
    await using swarm = createSwarm(1);
    const UpdateConfig = updateConfig({ Order: "start-first" });
    swarm.addService("app", { TaskTemplate: template(), UpdateConfig });
    await swarm.run(1_000);
    swarm.setImage("app", "broken");
    await swarm.run(500);
    const sizes: number[] = [];
    let refusals = 0;
    swarm.limitPlans(({ table }) => {
      sizes.push(listActive(swarm, "app").length);
      return table !== "tasks" || refusals++ > 0;
    });
    swarm.setImage("app", "app:3");
    await swarm.run(3_000);
    assert.equal(Math.max(...sizes), 2);
    assert.deepEqual(swarm.images("app"), ["app:3"]);
  });

  it("does not let the replacement exceed the surge limit", async () => {
    let hasConflicted = false;
    await using swarm = new FakeSwarm({
      behaviour: { ready: () => false },
      tamper: (changes) =>
        changes.map((change) => {
          const isStop =
            "put" in change && change.table === "tasks" && change.put.desiredState === "shutdown";
          if (hasConflicted || !isStop) return change;
          hasConflicted = true;
          return { ...change, seen: 1 };
        }),
    });
    swarm.addCluster();
    swarm.addNode("n1");
    const UpdateConfig = budget(0, 1);
    swarm.addService("app", { ...replicas(2), TaskTemplate: template(), UpdateConfig });
    await swarm.run(500);
    swarm.setImage("app", "app:2");
    await swarm.run(1_000);
    assert.ok(hasConflicted);
    assert.deepEqual(swarm.images("app"), ["app:2", "app:2"]);
  });
});
