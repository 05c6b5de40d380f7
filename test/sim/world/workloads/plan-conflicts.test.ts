// Checks the planner with frequent write conflicts, which are rare in a simulated cluster.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, WorkloadChange } from "../../../../src/model/workload/index.ts";
import { isTaskTerminal } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm, seeded } from "../../../unit/workloads/orchestrator/support/fake-swarm.ts";
import {
  budget,
  evict,
  listActive,
  listImagesBySlot,
  replicas,
  template,
  updateConfig,
} from "../../../unit/workloads/orchestrator/support/workloads.ts";
import { PlanRules } from "./plan-rules.ts";
import { StoreHistory } from "./store-history.ts";

/** Set `SEEDS=200` to run more seeds, or `FIRST=24 SEEDS=24` to replay one. */
const FIRST = Number(process.env["FIRST"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 20);
const STEPS = 20;
const NODES = ["n1", "n2", "n3"];
const SERVICES: Readonly<Record<string, Partial<ServiceSpec>>> = {
  "ordered identities": { Identity: "ordered", UpdateConfig: budget(0, 1) },
  "a budget without surge": { UpdateConfig: budget(0, 1) },
  "a surge budget": { UpdateConfig: budget(1, 0) },
  "stop-first updates": { UpdateConfig: updateConfig({ Order: "stop-first" }) },
  "start-first updates": { UpdateConfig: updateConfig({ Order: "start-first" }) },
};

async function runScenario(seed: number, spec: Partial<ServiceSpec>): Promise<void> {
  const random = seeded(seed);
  const injectConflict = (change: WorkloadChange): WorkloadChange => {
    const stored = swarm.view.tasks.get("put" in change ? change.put.id : change.delete);
    const mayChange = stored !== undefined && !isTaskTerminal(stored);
    return mayChange && random.int(3) === 0 ? { ...change, seen: 1 } : change;
  };
  await using swarm: FakeSwarm = new FakeSwarm({
    seed,
    behaviour: { ready: (_task, ranMs) => ranMs >= 200 },
    tamper: (changes) => changes.map(injectConflict),
  });
  const violations: string[] = [];
  const history: StoreHistory = new StoreHistory((step) => violations.push(...rules.check(step)));
  const rules = new PlanRules(history);
  history.observe(swarm.store);
  swarm.addCluster();
  for (const node of NODES) swarm.addNode(node);
  swarm.addService("app", { ...replicas(3), TaskTemplate: template(), ...spec });

  let version = 1;
  const deploy = (Constraints: readonly string[]): void => {
    const ContainerSpec = { Image: `app:${++version}` };
    const TaskTemplate = template({ ContainerSpec, Placement: { Constraints } });
    swarm.setService("app", { TaskTemplate });
  };
  const pickNode = (): string => NODES[random.int(NODES.length)] ?? assert.fail();
  const operations = Object.entries({
    deploy: () => deploy([]),
    "deploy unschedulable": () => deploy(["node.hostname==missing"]),
    scale: () => swarm.setService("app", replicas(1 + random.int(4))),
    drain: () => swarm.setNode(pickNode(), { Availability: "drain" }),
    activate: () => swarm.setNode(pickNode(), { Availability: "active" }),
    evict: () => {
      const task = listActive(swarm, "app")[random.int(3)];
      if (task !== undefined) evict(swarm, task);
    },
  });
  const names: string[] = [];
  for (let step = 0; step < STEPS; step++) {
    const [name, operate] = operations[random.int(operations.length)] ?? assert.fail();
    operate();
    names.push(name);
    await swarm.run(random.int(5) * 100);
    assert.deepEqual(violations, [], `seed ${seed}, after ${names.join(", ")}: ${violations}`);
  }

  for (const node of NODES) swarm.setNode(node, { Availability: "active" });
  swarm.setService("app", replicas(3));
  deploy([]);
  await swarm.run(5_000);
  assert.deepEqual(violations, [], `seed ${seed}: ${violations}`);
  const images = listImagesBySlot(swarm, "app");
  assert.deepEqual(images, new Array(3).fill(`app:${version}`), `seed ${seed} ends with ${images}`);
}

describe("the planner keeps its invariants and converges when writes conflict [slow]", () => {
  for (const [name, spec] of Object.entries(SERVICES))
    it(`with ${name}`, async () => {
      for (let seed = FIRST; seed <= SEEDS; seed++) await runScenario(seed, spec);
    });
});
