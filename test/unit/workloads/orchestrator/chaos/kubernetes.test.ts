import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { WorkloadChange } from "../../../../../src/model/workload/index.ts";
import { KubeSwarm } from "../kubernetes/support.ts";
import { type FakeSwarmOptions, seeded } from "../support/fake-swarm.ts";
import { checkConverged } from "./kubernetes-invariants.ts";
import { listOperations, NAMESPACES } from "./kubernetes-operations.ts";

/** Set `SEEDS=200` to run more seeds, or `FIRST=24 SEEDS=24` to replay one. */
const FIRST = Number(process.env["FIRST"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 2);
const ROUNDS = 12;
const MAX_OPERATIONS_PER_ROUND = 10;
/** Longer than any delay of the fake nodes, and than `minReadySeconds`. */
const QUIET_MS = 1200;
const MAX_QUIET_ATTEMPTS = 30;

/** Applies random operations. After each round, checks the invariants and changes the leader. */
async function runScenario(seed: number, options: FakeSwarmOptions = {}): Promise<void> {
  const random = seeded(seed);
  await using swarm = await KubeSwarm.start({
    seed,
    behaviour: {
      ends: ({ spec }) =>
        (({ "job:1": "complete", "job:fails": "failed" }) as const)[
          spec.ContainerSpec?.Image ?? ""
        ],
    },
    ...options,
  });
  swarm.addNode("n3");
  const operations = Object.entries(listOperations(swarm, random));
  const history: string[] = [];
  try {
    for (let round = 0; round < ROUNDS; round++) {
      for (let count = 1 + random.int(MAX_OPERATIONS_PER_ROUND); count > 0; count--) {
        const [name, operate] = operations[random.int(operations.length)] ?? assert.fail();
        if (enterNamespace(swarm, NAMESPACES[Number(random.int(4) === 0)] ?? "")) operate();
        history.push(`${name}@${swarm.namespace}`);
        await swarm.run(random.int(3) * 100);
      }
      if (random.int(6) === 0) swarm.clock.advanceTo(swarm.clock.now() + 60_000);
      await waitUntilQuiet(swarm);
      checkConverged(swarm);
      await checkNewLeaderWritesNothing(swarm);
    }
  } catch (cause) {
    throw new Error(`seed ${seed}, after ${history.join(" ")}: ${String(cause)}`, { cause });
  }
}

/** Selects a namespace, creating it if needed. Returns false if it is terminating. */
function enterNamespace(swarm: KubeSwarm, name: string): boolean {
  swarm.namespace = name;
  if (swarm.get("Namespace", name) === undefined) swarm.apply("Namespace", name, {});
  return swarm.get("Namespace", name)?.metadata.deletionTimestamp === undefined;
}

async function waitUntilQuiet(swarm: KubeSwarm): Promise<void> {
  for (let attempt = 0; attempt < MAX_QUIET_ATTEMPTS; attempt++) {
    const { index } = swarm.view;
    await swarm.run(QUIET_MS);
    if (swarm.view.index === index) return;
  }
  assert.fail("the controllers never stop writing");
}

/** A new leader reconciles every object, so it finds whatever the previous leader has missed. */
async function checkNewLeaderWritesNothing(swarm: KubeSwarm): Promise<void> {
  const written: WorkloadChange[] = [];
  swarm.overrides = {
    write: (changes, options) => {
      written.push(...changes);
      return swarm.context.write(changes, options);
    },
  };
  swarm.restartControllers();
  // The clock stands still, so no deadline can pass.
  await new Promise((resolve) => setImmediate(resolve));
  const ids = written.map((change) => ("put" in change ? change.put.id : change.delete));
  assert.deepEqual(ids, [], `a new leader writes ${ids.join(", ")}`);
}

describe("Kubernetes controllers under random operations", () => {
  it("converge to a state that a new leader does not change [slow]", {
    timeout: 300_000,
  }, async () => {
    for (let seed = FIRST; seed <= SEEDS; seed++) await runScenario(seed);
  });

  it("detects an injected bug: pods that are never written", async () => {
    const tamper = (changes: readonly WorkloadChange[]) =>
      changes.filter((change) => !("put" in change && change.put.id.startsWith("Pod/")));
    await assert.rejects(runScenario(1, { tamper }), /has no pod|has no live task/);
  });
});
