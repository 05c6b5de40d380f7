import type { WorkloadChange } from "../../../../src/model/workload/index.ts";
import { FakeSwarm, type FakeSwarmOptions, seeded } from "../support/fake-swarm.ts";
import { addVolume, budget, evict, listActive, replicas, template } from "../support/workloads.ts";
import { findModelViolation, findPlanViolation } from "./model-invariants.ts";
import {
  buildModelServices,
  completeJobs,
  findUnconvergedService,
  MODEL_VOLUMES,
} from "./model-services.ts";
import { failNode, heal, NODES, stopAgent } from "./scenario.ts";

const SCALABLE = ["rolling", "recreated", "ordered", "parallel", "repelling"];
const NAMES = [...SCALABLE, "agent", "migration", "dependent"];
const REPELLING = {
  ...replicas(3),
  UpdateConfig: budget(1, 1),
  TaskTemplate: template({
    Labels: { app: "repelling" },
    RestartPolicy: { Delay: 0 },
    Placement: {
      Affinities: [
        {
          Selector: [{ Key: "app", Operator: "exists" }],
          TopologyKey: "kubernetes.io/hostname",
          Effect: "repel",
          Required: true,
        },
      ],
    },
  }),
};

type Random = ReturnType<typeof seeded>;

/**
 * Applies random operations and faults to services with budgets, identities, dependencies, volume
 * objects and affinity rules. Returns the first invariant violation, or `undefined`.
 */
export async function runModelScenario(
  seed: number,
  tamper: FakeSwarmOptions["tamper"] = (changes) => changes,
): Promise<string | undefined> {
  const random = seeded(seed);
  let isCalm = true;
  let violation: string | undefined;
  await using swarm: FakeSwarm = new FakeSwarm({
    seed,
    behaviour: {
      stopMs: 600,
      ends: completeJobs(1_000, () => (!isCalm && random.int(1_000) === 0 ? "failed" : undefined)),
      ready: ({ spec }, ranMs) =>
        ranMs >= 300 && spec.ContainerSpec?.Image !== "broken" && (isCalm || random.int(100) > 0),
    },
    tamper: (planned): readonly WorkloadChange[] => {
      const changes = tamper(planned);
      violation ??= findPlanViolation(swarm.view, changes);
      return changes;
    },
  });
  const run = (ms: number): Promise<void> =>
    swarm.run(ms, () => (violation ??= findModelViolation(swarm.view)));
  swarm.addCluster();
  for (const name of NODES) swarm.addNode(name);
  for (const name of MODEL_VOLUMES) addVolume(swarm, name);
  for (const spec of buildModelServices("app:1")) swarm.addService(spec.Name, spec);
  swarm.addService("repelling", REPELLING);
  for (let round = 0; round < 2 && violation === undefined; round++) {
    isCalm = false;
    for (let step = 0; step < 25; step++) {
      await run(50 + random.int(1_000));
      applyRandomEvent(swarm, random);
    }
    isCalm = true;
    for (const name of NODES) heal(swarm, name);
    for (const name of NAMES)
      if (swarm.service(name).spec.TaskTemplate.ContainerSpec?.Image === "broken")
        swarm.setImage(name, "app:fixed");
    // Wait until the restart grace period of any stopped agent has expired, even after a leader
    // change.
    await run(40_000);
    violation ??= findUnconvergedService(swarm.view, NAMES);
    const { index } = swarm.view;
    await run(1_000);
    if (swarm.view.index !== index) violation ??= "the store is written while the cluster is idle";
  }
  return violation && `seed ${seed}: ${violation}`;
}

function applyRandomEvent(swarm: FakeSwarm, random: Random): void {
  const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] as T;
  const [node, scalable, any] = [pick(NODES), pick(SCALABLE), pick(NAMES)];
  const image = `app:${swarm.view.index}`;
  const tasks = listActive(swarm, any);
  pick<() => unknown>([
    () => swarm.setService(scalable, replicas(random.int(4))),
    () => swarm.setService(scalable, { Suspended: random.int(3) === 0 }),
    () => swarm.setImage(scalable, image),
    () => swarm.setImage(pick([scalable, "agent"]), pick([image, "broken"])),
    () => swarm.service(scalable).previousSpec === undefined || swarm.rollBack(scalable),
    () => ["migration", "dependent"].map((name) => swarm.setImage(name, image)),
    () => tasks.length === 0 || evict(swarm, pick(tasks)),
    () => swarm.setNode(node, { Availability: pick(["drain", "pause"] as const) }),
    () => pick([() => failNode(swarm, node, random.int(2) === 0), () => stopAgent(swarm, node)])(),
    () => heal(swarm, node),
    () => swarm.electLeader(),
  ])();
}
