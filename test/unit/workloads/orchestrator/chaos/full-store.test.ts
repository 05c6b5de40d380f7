import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TASK_ID_ANNOTATION } from "../../../../../src/model/kubernetes/index.ts";
import { exhaustQuota } from "../kubernetes/exhaust-quota.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "../kubernetes/support.ts";
import { seeded } from "../support/fake-swarm.ts";

/** Set `SEEDS=200` to run more seeds, or `FIRST=24 SEEDS=24` to replay one. */
const FIRST = Number(process.env["FIRST"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 2);
const ROUNDS = 8;
const REPLICAS = 3;
const MAX_RECOVERY_SECONDS = 150;
const NODES = ["n1", "n2", "n3"];
const ORDERS = ["stop-first", "start-first"] as const;
const WORKLOADS = [
  ["Deployment", "rolling", { replicas: REPLICAS }],
  ["Deployment", "recreate", { replicas: REPLICAS, strategy: { type: "Recreate" } }],
  ["StatefulSet", "ordered", { replicas: REPLICAS }],
  ["StatefulSet", "parallel", { replicas: REPLICAS, podManagementPolicy: "Parallel" }],
  ["DaemonSet", "daemon", {}],
] as const;
const NAMES = [...ORDERS, ...WORKLOADS.map(([, name]) => name)];

function deploy(swarm: KubeSwarm, name: string, image: string, argumentBytes: number): void {
  const args = ["x".repeat(argumentBytes)];
  const [kind, , spec] = WORKLOADS.find((each) => each[1] === name) ?? [];
  const template = buildTemplate(image, { containers: [{ name: "main", image, args }] });
  const TaskTemplate = { ForceUpdate: 0, ContainerSpec: { Image: image, Args: args } };
  if (kind === undefined) swarm.setService(name, { TaskTemplate });
  else swarm.apply(kind, name, buildWorkload(image, { ...spec, template }));
}

function describeTasks(swarm: KubeSwarm, serviceId: string): string {
  return swarm
    .tasks(serviceId)
    .map(
      ({ slot, nodeId, specIndex, desiredState, status }) =>
        `${slot}@${nodeId} v${specIndex} ${desiredState}/${status.state}`,
    )
    .join(", ");
}

/** Asserts that all replicas run, and that the Pods and endpoints describe them. */
function checkRecovered(swarm: KubeSwarm, hasReserve = true): void {
  for (const [id, { spec }] of swarm.view.services.entries())
    assert.equal(swarm.running(id).length, REPLICAS, `${spec.Name}: ${describeTasks(swarm, id)}`);
  const pods = swarm.list("Pod");
  assert.equal(pods.length, WORKLOADS.length * REPLICAS, "the number of pods");
  for (const { metadata, spec, status } of pods) {
    const task = swarm.view.tasks.get(metadata.annotations?.[TASK_ID_ANNOTATION] ?? "");
    assert.deepEqual([status?.phase, task?.status.state], ["Running", "running"]);
    assert.equal(spec.containers[0]?.image, task?.spec.ContainerSpec?.Image, metadata.name);
  }
  for (const { metadata, status } of [...swarm.list("Deployment"), ...swarm.list("StatefulSet")])
    assert.equal(status?.readyReplicas, REPLICAS, `the status of ${metadata.name}`);
  const expected = pods.map(({ status }) => status?.podIP);
  const inSlice = swarm.list("EndpointSlice")[0]?.endpoints?.map(({ addresses }) => addresses[0]);
  const inSubset = swarm.get("Endpoints", "web")?.subsets?.[0]?.addresses?.map(({ ip }) => ip);
  if (hasReserve) assert.deepEqual([inSlice, inSubset], [expected, expected]);
  else for (const ip of [...(inSlice ?? []), ...(inSubset ?? [])]) assert.ok(expected.includes(ip));
}

async function waitFor(swarm: KubeSwarm, check: () => void): Promise<void> {
  for (let seconds = 0; ; seconds++) {
    swarm.clock.advanceTo(swarm.clock.now() + 800);
    await swarm.run(200);
    try {
      return check();
    } catch (error) {
      if (seconds === MAX_RECOVERY_SECONDS) throw error;
    }
  }
}

async function runScenario(seed: number): Promise<void> {
  const random = seeded(seed);
  // New endpoint addresses and the successors of force-deleted pods need the reserve.
  const hasReserve = seed % 2 === 1;
  const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] ?? assert.fail();
  const doomed = new Set<string>();
  await using swarm = await KubeSwarm.start({
    seed,
    behaviour: { stopMs: 400, ends: ({ id }) => (doomed.has(id) ? "failed" : undefined) },
  });
  swarm.addNode("n3");
  for (const Order of ORDERS)
    swarm.addService(Order, {
      Mode: { Replicated: { Replicas: REPLICAS } },
      UpdateConfig: { Order, Parallelism: 1, MaxFailureRatio: 0, FailureAction: "continue" },
    });
  for (const name of NAMES) deploy(swarm, name, "web:0", 1);
  swarm.apply("Service", "web", { spec: { selector: { app: "web" }, ports: [{ port: 80 }] } });
  await waitFor(swarm, () => checkRecovered(swarm));

  const images = new Map<string, string>();
  const edit = (name: string): void => {
    const image = `web:${random.int(1e6)}`;
    images.set(name, image);
    deploy(swarm, name, image, pick([1, 500, 3000]));
  };
  const setConnected = (node: string, connected: boolean): void => {
    Object.assign(swarm.nodes.get(node) ?? {}, { connected });
    swarm.setMemberStatus(node, connected ? "alive" : "failed");
  };
  const operations: readonly (() => unknown)[] = [
    () => edit(pick(NAMES)),
    () => swarm.delete("Pod", pick(swarm.names("Pod"))),
    () => swarm.setNode(pick(NODES), { Availability: "drain" }),
    () => {
      for (const [id] of swarm.view.tasks.entries()) if (random.int(4) === 0) doomed.add(id);
    },
    () => {
      swarm.electLeader();
      swarm.restartControllers();
    },
    async () => {
      const node = pick(NODES);
      setConnected(node, false);
      await swarm.run(8000);
      const forced = { deletionTimestamp: "1970-01-01T00:00:00Z", deletionGracePeriodSeconds: 0 };
      for (const { metadata, spec } of swarm.list("Pod"))
        if (hasReserve && spec.nodeName === node && random.int(2) === 0)
          swarm.apply("Pod", metadata.name, {}, forced);
    },
  ];
  // The store fills up while these rollouts are under way.
  for (const name of NAMES) edit(name);
  await swarm.run(random.int(20) * 50);
  const initialBytes = swarm.store.sizeBytes;
  {
    await using _full = exhaustQuota(swarm, hasReserve ? 1 : 3);
    const maxBytes = swarm.store.sizeBytes + initialBytes + (hasReserve ? 2 ** 19 : 0);
    for (let round = 0; round < ROUNDS; round++) {
      for (let count = 1 + random.int(3); count > 0; count--) {
        await pick(operations)();
        await swarm.run(random.int(20) * 50);
      }
      for (const node of NODES) {
        setConnected(node, true);
        swarm.setNode(node, { Availability: "active" });
      }
      await waitFor(swarm, () => checkRecovered(swarm, hasReserve));
      assert.ok(
        hasReserve || swarm.view.tasks.size <= 3 * REPLICAS * NAMES.length,
        "too many tasks",
      );
      assert.ok(swarm.store.sizeBytes <= maxBytes, "the store keeps growing");
    }
  }
  await waitFor(swarm, () => {
    checkRecovered(swarm);
    for (const [id, { spec }] of swarm.view.services.entries()) {
      const image = images.get(spec.Owner?.Name ?? id);
      assert.deepEqual(swarm.images(id), Array(REPLICAS).fill(image));
      assert.equal(swarm.controllers.quotaWaits.has(id), false);
    }
  });
}

describe("workloads in a full store", () => {
  for (let seed = FIRST; seed <= SEEDS; seed++)
    it(`recover from random edits and failures with seed ${seed} [slow]`, () => runScenario(seed));
});
