import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskRow, WorkloadChange } from "../../../../src/model/workload/index.ts";
import { FakeSwarm } from "../../../unit/orchestrator/support/fake-swarm.ts";
import { createSwarm, replicas, template } from "../../../unit/orchestrator/support/workloads.ts";
import { PlanRules } from "./plan-rules.ts";
import { RollbackRule } from "./rollback-rule.ts";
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

async function listViolations(bug: Bug): Promise<string> {
  const violations: string[] = [];
  const corrupt = (change: WorkloadChange): readonly WorkloadChange[] => {
    if (change.table !== "tasks" || !("put" in change) || violations.length > 0) return [change];
    const task = change.put as TaskRow;
    return task.status.state === "assigned"
      ? bug(task).map((put) => ({ ...change, put }))
      : [change];
  };
  await using swarm = new FakeSwarm({ tamper: (changes) => changes.flatMap(corrupt) });
  const history: StoreHistory = new StoreHistory((step) => violations.push(...rules.check(step)));
  const rules = new PlanRules(history);
  history.observe(swarm.store);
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
