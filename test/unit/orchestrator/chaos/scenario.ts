import type { ServiceSpec } from "../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import { shouldTaskRun } from "../../../../src/orchestrator/plan/index.ts";
import { FakeSwarm, type FakeSwarmOptions, seeded } from "../support/fake-swarm.ts";
import { SchedulerInvariants } from "./invariants.ts";
import { SlotInvariants } from "./slot-invariants.ts";

export const NODES = ["n1", "n2", "n3", "n4", "n5"] as const;
/** Nodes that always satisfy the placement constraints. */
const STABLE = new Set(["n1", "n2"]);
const SECOND = 1e9;
const SSD = "node.labels.disk==ssd";

function spec(
  order: "start-first" | "stop-first",
  more: Partial<ServiceSpec["TaskTemplate"]> = {},
  rest: Partial<ServiceSpec> = {},
): Partial<ServiceSpec> {
  const update = {
    Parallelism: 2,
    MaxFailureRatio: 1,
    FailureAction: "continue",
    Order: order,
    Monitor: SECOND,
  } as const;
  const template = {
    ForceUpdate: 0,
    ContainerSpec: { Image: "app:1" },
    RestartPolicy: { Delay: SECOND },
    ...more,
  };
  return {
    TaskTemplate: template,
    UpdateConfig: update,
    Mode: { Replicated: { Replicas: 3 } },
    ...rest,
  };
}

const SERVICES: Readonly<Record<string, Partial<ServiceSpec>>> = {
  plain: spec("stop-first"),
  smooth: spec("start-first", {}, { Labels: { [SERVICE_OPTION_LABELS.rebalance]: "auto" } }),
  picky: spec("stop-first", { Placement: { Constraints: [SSD] } }),
  large: spec("stop-first", { Resources: { Reservations: { MemoryBytes: 3 * 2 ** 30 } } }),
  port: spec(
    "stop-first",
    {},
    { EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8_080, PublishMode: "host" }] } },
  ),
  db: spec("stop-first", {
    ContainerSpec: {
      Image: "app:1",
      Mounts: [{ Type: "volume", Source: "data-{{.Task.Slot}}", Target: "/data" }],
    },
  }),
  all: spec("stop-first", { Placement: { Constraints: [SSD] } }, { Mode: { Global: {} } }),
};

interface ScenarioOptions extends Omit<FakeSwarmOptions, "seed"> {
  /** Changes the leader at every step while faults are being injected. */
  readonly restless?: boolean;
}

/**
 * Applies random operations and faults to a swarm, then lets it converge. Returns the first
 * invariant violation, or `undefined`.
 */
export async function runChaosScenario(
  seed: number,
  { restless = false, ...options }: ScenarioOptions = {},
): Promise<string | undefined> {
  const random = seeded(seed);
  let calm = true;
  const ends = () => (!calm && random.int(2_000) === 0 ? "failed" : undefined);
  await using swarm = new FakeSwarm({ ...options, seed, behaviour: { ends, stopMs: 600 } });
  swarm.addCluster();
  for (const name of NODES) {
    swarm.addNode(name);
    swarm.setNode(name, { Labels: { disk: "ssd" } });
  }
  for (const [name, serviceSpec] of Object.entries(SERVICES)) swarm.addService(name, serviceSpec);
  const invariants = new SchedulerInvariants();
  const slots = new SlotInvariants();
  const touched = new Set<string>();
  let violation: string | undefined;
  const check = (): void => {
    violation ??=
      invariants.findViolation(swarm.view, touched) ??
      slots.check(swarm.view, swarm.nodes.values());
    if (restless && !calm) swarm.electLeader();
  };
  const run = (ms: number): Promise<void> => swarm.run(ms, check);
  await run(3_000);
  for (let round = 0; round < 3 && violation === undefined; round++) {
    calm = false;
    for (let step = 0; step < 12 && violation === undefined; step++) {
      applyRandomEvent(swarm, random, touched);
      await run(100 + random.int(3_000));
    }
    calm = true;
    for (const name of NODES) heal(swarm, name);
    await run(60_000);
    violation ??= findUnconverged(swarm);
    touched.clear();
    const { index } = swarm.view;
    await run(5_000);
    if (swarm.view.index !== index) violation ??= "the store is written though nothing happens";
  }
  return violation === undefined ? undefined : `seed ${seed}: ${violation}`;
}

type Random = ReturnType<typeof seeded>;

function applyRandomEvent(swarm: FakeSwarm, random: Random, touched: Set<string>): void {
  const node = NODES[random.int(NODES.length)] ?? "n1";
  const service = Object.keys(SERVICES)[random.int(6)] ?? "plain";
  const acts: readonly (readonly [string, () => void])[] = [
    [
      service,
      () => swarm.setService(service, { Mode: { Replicated: { Replicas: random.int(5) } } }),
    ],
    [service, () => swarm.setImage(service, `app:${random.int(100)}`)],
    [service, () => swarm.service(service).previousSpec === undefined || swarm.rollBack(service)],
    [
      "",
      () =>
        swarm.setService(service, {
          Labels: { ...swarm.service(service).spec.Labels, edit: String(random.int(100)) },
        }),
    ],
    ["all", () => swarm.setImage("all", `app:${random.int(100)}`)],
    [
      node,
      () =>
        swarm.setNode(node, {
          Availability: (["drain", "pause", "active"] as const)[random.int(3)] ?? "active",
        }),
    ],
    [
      node,
      () =>
        STABLE.has(node) ||
        swarm.setNode(node, { Labels: { disk: random.int(2) === 0 ? "ssd" : "hdd" } }),
    ],
    [node, () => failNode(swarm, node, true)],
    [node, () => failNode(swarm, node, false)],
    [node, () => stopAgent(swarm, node)],
    [node, () => heal(swarm, node)],
    ["", () => swarm.electLeader()],
  ];
  const [what, act] = acts[random.int(acts.length)] ?? ["", () => undefined];
  if (what !== "") touched.add(what);
  act();
}

/** Simulates a power failure, or a network partition during which the node keeps running. */
export function failNode(swarm: FakeSwarm, node: string, dead: boolean): void {
  const fake = swarm.nodes.get(node);
  if (dead) fake?.die();
  else if (fake !== undefined) fake.connected = false;
  swarm.setMemberStatus(node, "failed");
}

/** Stops the node's agent gracefully. The node's containers keep running. */
export function stopAgent(swarm: FakeSwarm, node: string): void {
  Object.assign(swarm.nodes.get(node) ?? {}, { connected: false });
  swarm.setMemberStatus(node, "left");
}

export function heal(swarm: FakeSwarm, node: string): void {
  Object.assign(swarm.nodes.get(node) ?? {}, { alive: true, connected: true });
  swarm.setMemberStatus(node, "alive");
  swarm.setNode(node, { Availability: "active" });
}

/** Describes the first service that has not converged to its desired state, if any. */
function findUnconverged(swarm: FakeSwarm): string | undefined {
  const ssds = NODES.filter(
    (name) => swarm.view.nodes.get(name)?.spec.Labels["disk"] === "ssd",
  ).length;
  for (const name of Object.keys(SERVICES)) {
    const { spec: wanted, updateStatus } = swarm.service(name);
    const replicas = wanted.Mode.Replicated?.Replicas ?? ssds;
    const images = swarm.images(name);
    if (images.length !== replicas)
      return `${name} has ${images.length} tasks that run, not ${replicas}`;
    if (images.some((image) => image !== wanted.TaskTemplate.ContainerSpec?.Image))
      return `${name} still runs an earlier version (${updateStatus?.message})`;
    const extra = swarm.tasks(name).filter(shouldTaskRun).length - replicas;
    if (extra !== 0) return `${name} has ${extra} tasks too many`;
  }
  return undefined;
}
