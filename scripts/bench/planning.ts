import { FakeSwarm } from "../../test/unit/orchestrator/support/fake-swarm.ts";
import type { Bench } from "./contestants.ts";
import { REPLICAS, serviceOf, TASKS_PER_NODE } from "./crowd/services.ts";

/** By the clock of the planners. */
const STEP_MS = 50;
/** Turns of the event loop that a step of the planners takes at most. */
const TURNS = 20;

/**
 * The planners with one store in memory, no agents and no servers: how many tasks get a node in a
 * second of processor time, at full size.
 */
export async function benchPlanning({ figures, nodes }: Bench): Promise<void> {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  for (let at = 0; at < nodes; at++) swarm.addNode(`n${at}`);
  await settled(swarm, () =>
    [...swarm.view.nodes.entries()].every(([, { status }]) => status.state === "ready"),
  );
  const tasks = Math.round(nodes * TASKS_PER_NODE);
  const placedMs = await processorMs(async () => {
    for (let at = 0; at * REPLICAS < tasks; at++)
      swarm.addService(`service${at}`, serviceOf(at, Math.min(REPLICAS, tasks - at * REPLICAS)));
    await settled(swarm, () => placedOn(swarm, () => true) === tasks);
  });
  figures.add(
    0,
    `tasks placed on ${nodes} nodes by the planners alone`,
    "for a second of processor time",
    "more",
    tasks / (placedMs / 1000),
  );
  const lost = new Set(Array.from({ length: Math.round(nodes / 10) }, (_, at) => `n${at * 10}`));
  const replacedMs = await processorMs(async () => {
    for (const node of lost) swarm.setMemberStatus(node, "failed");
    await settled(swarm, () => placedOn(swarm, (node) => !lost.has(node)) === tasks);
  });
  figures.add(
    0,
    `tasks of ${lost.size} lost nodes placed anew`,
    "s of processor time",
    "less",
    replacedMs / 1000,
  );
}

/** Tasks that are to run on some of the nodes. */
function placedOn(swarm: FakeSwarm, counts: (node: string) => boolean): number {
  let placed = 0;
  for (const [, { desiredState, nodeId }] of swarm.view.tasks.entries())
    if (desiredState === "running" && nodeId !== "" && counts(nodeId)) placed += 1;
  return placed;
}

async function settled(swarm: FakeSwarm, condition: () => boolean): Promise<void> {
  while (!condition()) {
    swarm.clock.advanceTo(swarm.clock.wall() + STEP_MS);
    for (let turn = 0; turn < TURNS; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
}

async function processorMs(work: () => Promise<void>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}
