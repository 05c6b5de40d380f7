import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SwarmChange, TaskRow } from "../../../../src/model/index.ts";
import { firstFault } from "./scenario.ts";

/** `SEEDS=200` tries more of them, `FIRST=24 SEEDS=24` one again. */
const FIRST = Number(process.env["FIRST"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 6);

/** Spoils each change of a task that a condition is true for. */
function spoil(when: (task: TaskRow) => boolean, how: (task: TaskRow) => readonly TaskRow[]): (changes: readonly SwarmChange[]) => readonly SwarmChange[] {
  return (changes) =>
    changes.flatMap((change) => {
      if (change.table !== "tasks" || !("put" in change) || !when(change.put as TaskRow)) return [change];
      return how(change.put as TaskRow).map((put, at) => ({ ...change, put, ...(at === 0 ? {} : { seen: 0 }) }));
    });
}

const justPlaced = ({ status }: TaskRow): boolean => status.state === "assigned";

const PLANTED = {
  "a task on a node that its constraints leave out": {
    tamper: spoil(justPlaced, (task) => [{ ...task, nodeId: task.serviceId === "picky" ? "n5" : task.nodeId }]),
    finds: /disk==ssd does not hold|takes no tasks/,
  },
  "a second task in a slot": {
    tamper: spoil(
      (task) => justPlaced(task) && task.serviceId === "plain" && task.slot === 2,
      (task) => [task, { ...task, id: `${task.id}x` }],
    ),
    finds: /is to run 2 times|runs twice/,
  },
  "a task that leaves its volume behind": {
    tamper: spoil(
      (task) => justPlaced(task) && task.serviceId === "db" && task.reason?.by !== "scale",
      (task) => [{ ...task, nodeId: task.nodeId === "n1" ? "n2" : "n1" }],
    ),
    finds: /but its data is on/,
  },
  "a task that is never told to stop": {
    tamper: spoil(
      ({ desiredState }) => desiredState === "remove",
      () => [],
    ),
    finds: /is to run 2 times|runs twice|tasks that run, not|tasks too many|is written though nothing happens/,
  },
} as const;

describe("the planners, whatever users and accidents do,", () => {
  it("keep to constraints, capacities and counts, leave alone what works, and come to rest", { timeout: 300_000 }, async () => {
    for (let seed = FIRST; seed <= SEEDS; seed++) assert.equal(await firstFault(seed), undefined);
  });

  it("do so when each step is made by another leader", { timeout: 300_000 }, async () => {
    for (let seed = FIRST; seed < FIRST + SEEDS / 2; seed++) assert.equal(await firstFault(seed, { restless: true }), undefined);
  });

  for (const [name, { tamper, finds }] of Object.entries(PLANTED)) {
    it(`are seen to fail when there is ${name}`, { timeout: 300_000 }, async () => {
      let fault: string | undefined;
      for (let seed = 1; seed <= 5 && fault === undefined; seed++) fault = await firstFault(seed, { tamper });
      assert.match(fault ?? "none", finds);
    });
  }
});
