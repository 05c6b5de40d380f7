import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  TaskDecisionSource,
  TaskRow,
  WorkloadChange,
} from "../../../../src/model/workload/index.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm } from "../../../unit/workloads/orchestrator/support/fake-swarm.ts";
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
} from "../../../unit/workloads/orchestrator/support/workloads.ts";
import { PlanRules } from "./plan-rules.ts";
import { RollbackRule } from "./rollback-rule.ts";
import { checkPreparedStops, RestartRule } from "./serving-rules.ts";
import { StoreHistory } from "./store-history.ts";

/** Returns the tasks to write in place of one that the planner has just placed. */
type Bug = (task: TaskRow) => readonly TaskRow[];

const addTwin: Bug = (task) => [task, { ...task, id: `${task.id}x` }];
const BUGS: readonly (readonly [string, Bug, RegExp])[] = [
  ["a violated constraint", (task) => [{ ...task, nodeId: "hdd" }], /does not accept it/],
  ["a second task in a slot", addTwin, /one too many for its slot/],
  ["a shared identity", addTwin, /shares its identity/],
  ["overcommitted memory", addTwin, /overcommits the memory/],
  ["a skipped ordinal", (task) => [task, { ...task, id: `${task.id}x`, slot: 2 }], /out of order/],
];

/** Returns a list to which the violations of the planner's invariants are appended. */
function watchViolations(swarm: FakeSwarm): readonly string[] {
  const violations: string[] = [];
  const history: StoreHistory = new StoreHistory((step) => violations.push(...rules.check(step)));
  const rules = new PlanRules(history);
  history.observe(swarm.store);
  return violations;
}

async function listViolations(bug: Bug): Promise<string> {
  const corrupt = (change: WorkloadChange): readonly WorkloadChange[] => {
    if (change.table !== "tasks" || !("put" in change) || violations.length > 0) return [change];
    const task = change.put as TaskRow;
    return task.status.state === "assigned"
      ? bug(task).map((put) => ({ ...change, put }))
      : [change];
  };
  await using swarm = new FakeSwarm({ tamper: (changes) => changes.flatMap(corrupt) });
  const violations = watchViolations(swarm);
  for (const disk of ["ssd", "hdd"]) {
    swarm.addNode(disk);
    swarm.setNode(disk, { Labels: { disk } });
  }
  const MemoryBytes = swarm.view.nodes.get("ssd")?.description?.Resources.MemoryBytes ?? 0;
  const TaskTemplate = template({
    Placement: { Constraints: ["node.labels.disk==ssd"] },
    Resources: { Reservations: { MemoryBytes } },
  });
  swarm.addService("web", { ...replicas(1), Identity: "ordered", TaskTemplate });
  await swarm.run(500);
  return violations.join("\n");
}

describe("the invariant of rollback targets", () => {
  for (const [title, version, expected] of [
    ["accepts the last release that served", 2, /^$/],
    ["detects a skipped release", 1, /to app:1, although app:2 served/],
    ["detects a release that never worked", 3, /to broken, although app:2 served/],
  ] as const)
    it(title, async () => {
      await using swarm = createSwarm(1);
      const violations: string[] = [];
      const history: StoreHistory = new StoreHistory((step) =>
        violations.push(...rule.check(step)),
      );
      const rule = new RollbackRule(history);
      history.observe(swarm.store);
      swarm.addService("web", { TaskTemplate: template() });
      for (const image of ["app:2", "broken", "app:4"]) {
        await swarm.run(2_000);
        swarm.setImage("web", image);
      }
      swarm.rollBack("web", version);
      assert.match(violations.join(), expected);
    });
});

describe("the planner's invariants", () => {
  it("accept a correct plan", async () => {
    assert.equal(await listViolations((task) => [task]), "");
  });

  for (const [name, bug, message] of BUGS)
    it(`detect ${name}`, async () => assert.match(await listViolations(bug), message));
});

describe("the invariant of availability, after the clock has jumped back", () => {
  /** Starts a broken update of three replicas, of which the first became ready before the jump. */
  async function startUpdate(swarm: FakeSwarm): Promise<void> {
    swarm.clock.wallOffsetMs = 480_000;
    swarm.addService("web", { UpdateConfig: { ...budget(0, 1), MinReady: SECOND } });
    await swarm.run(2_000);
    swarm.clock.wallOffsetMs = 0;
    swarm.setService("web", replicas(3));
    await swarm.run(2_500);
    swarm.setImage("web", "broken");
    await swarm.run(500);
  }

  it("accepts a stop within the budget", async () => {
    await using swarm = createSwarm(1);
    const violations = watchViolations(swarm);
    await startUpdate(swarm);
    assert.equal(countReady(swarm, "web"), 2);
    assert.deepEqual(violations, []);
  });

  it("detects a further stop of a task that became ready before the jump", async () => {
    await using swarm = createSwarm(1);
    await startUpdate(swarm);
    const violations = watchViolations(swarm);
    const task = listActive(swarm, "web")[0] ?? assert.fail();
    const stop = swarm.tasks("web").find(({ reason }) => reason?.kind === "stopped")?.reason;
    const reason = { ...(stop ?? assert.fail()), index: swarm.view.index };
    const put = omitStoreMetadata({ ...task, desiredState: "shutdown", reason } as const);
    swarm.write([{ table: "tasks", seen: task.modifyIndex, put }]);
    assert.match(violations.join(), /beyond the budget/);
  });
});

describe("the invariant of revisions, for a restarted replica that awaits a node", () => {
  async function restartReplica(swarm: FakeSwarm): Promise<void> {
    swarm.addService("db");
    swarm.addService("web", {
      Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" },
      DependsOn: [{ Service: "db", Condition: "started" }],
      TaskTemplate: template({ ContainerSpec: { Image: "broken" } }),
    });
    await swarm.run(2_000);
    swarm.setNode("n1", { Availability: "pause" });
    evict(swarm, listActive(swarm, "web")[0]);
    await swarm.run(500);
  }

  it("accepts a move from a revision that was superseded before it had a node", async () => {
    await using swarm = createSwarm(1);
    const violations = watchViolations(swarm);
    await restartReplica(swarm);
    for (const image of ["app:2", "app:3", "app:4"]) {
      swarm.setImage("web", image);
      await swarm.run(500);
      assert.deepEqual(listImagesBySlot(swarm, "web"), [image]);
    }
    assert.deepEqual(violations, []);
  });

  it("detects a change of revision outside a rollout", async () => {
    await using swarm = createSwarm(1);
    const violations = watchViolations(swarm);
    await restartReplica(swarm);
    const task = listActive(swarm, "web")[0] ?? assert.fail();
    swarm.setImage("web", "app:2");
    const spec = swarm.service("web").spec.TaskTemplate;
    const reason = { ...(task.reason ?? assert.fail()), index: swarm.view.index };
    const put = omitStoreMetadata({ ...task, id: "moved", spec, reason });
    swarm.write([{ table: "tasks", seen: 0, put }]);
    assert.match(violations.join(), /left the revision/);
  });
});

describe("the invariant of revisions, for the slot of an evicted task", () => {
  async function evictReplica(swarm: FakeSwarm): Promise<TaskRow> {
    const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;
    swarm.addService("web", { Owner, TaskTemplate: template() });
    await swarm.run(1_000);
    const task = listActive(swarm, "web")[0] ?? assert.fail();
    evict(swarm, task);
    return task;
  }

  it("accepts the current revision after a scale-down and a scale-up", async () => {
    await using swarm = createSwarm(1);
    const violations = watchViolations(swarm);
    await evictReplica(swarm);
    swarm.setService("web", replicas(0));
    await swarm.run(500);
    swarm.setImage("web", "app:2");
    swarm.setService("web", replicas(1));
    await swarm.run(500);
    assert.deepEqual(listImagesBySlot(swarm, "web"), ["app:2"]);
    assert.deepEqual(violations, []);
  });

  it("detects a replacement that has another revision", async () => {
    await using swarm = createSwarm(1);
    const violations = watchViolations(swarm);
    const task = await evictReplica(swarm);
    swarm.setImage("web", "app:2");
    const spec = swarm.service("web").spec.TaskTemplate;
    const reason = { ...(task.reason ?? assert.fail()), index: swarm.view.index };
    const put = omitStoreMetadata({ ...task, id: "moved", spec, reason });
    swarm.write([{ table: "tasks", seen: 0, put }]);
    assert.match(violations.join(), /left the revision/);
  });
});

describe("the invariants of stops and slots", () => {
  function stopTask(swarm: FakeSwarm, by: TaskDecisionSource): void {
    const task = listActive(swarm, "web")[0] ?? assert.fail();
    const reason = { ...(task.reason ?? assert.fail()), by, index: swarm.view.index };
    const stopped: TaskRow = { ...task, desiredState: "shutdown", isResumable: true, reason };
    swarm.write([{ table: "tasks", seen: task.modifyIndex, put: omitStoreMetadata(stopped) }]);
  }

  it("excuse neither a stop nor an overlap by a harmless change to the node", async () => {
    await using swarm = createSwarm(1);
    const violations = watchViolations(swarm);
    swarm.addService("web");
    await swarm.run(1_000);
    swarm.setNode("n1", { Labels: { rack: "2" } });
    const task = listActive(swarm, "web")[0] ?? assert.fail();
    const reason = { ...(task.reason ?? assert.fail()), index: swarm.view.index };
    swarm.write([
      { table: "tasks", seen: 0, put: omitStoreMetadata({ ...task, id: "twin", reason }) },
    ]);
    stopTask(swarm, "node-down");
    assert.match(violations.join(), /one too many.*stopped without cause/);
  });

  it("detect an unprepared stop in the update of a global service", async () => {
    await using swarm = createSwarm(1);
    swarm.addService("web", { Mode: { Global: {} } });
    await swarm.run(1_000);
    const violations: string[] = [];
    const history: StoreHistory = new StoreHistory((step) =>
      violations.push(...checkPreparedStops(step, history)),
    );
    history.observe(swarm.store);
    stopTask(swarm, "update");
    assert.match(violations.join(), /without a prepared successor/);
  });

  it("accept a restart only if a node accepts the successor", async () => {
    for (const Availability of ["active", "pause"] as const) {
      await using swarm = createSwarm(1);
      swarm.addService("web");
      await swarm.run(1_000);
      swarm.setNode("n1", { Availability });
      const violations: string[] = [];
      const rule = new RestartRule();
      new StoreHistory((step) => violations.push(...rule.check(step, 0))).observe(swarm.store);
      stopTask(swarm, "user");
      assert.match(violations.join(), Availability === "active" ? /^$/ : /no node accepts/);
    }
  });
});
