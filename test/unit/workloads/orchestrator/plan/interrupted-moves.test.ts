// A replica starts to move from n1 to n2. Then n2 also becomes unavailable, and one node returns.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec } from "../../../../../src/model/workload/index.ts";
import type { FakeSwarm } from "../support/fake-swarm.ts";
import {
  budget,
  countReady,
  createSwarm,
  listActive,
  listImagesBySlot,
  replicas,
  SECOND,
  template,
  updateConfig,
} from "../support/workloads.ts";

const OUTAGES: Record<string, (swarm: FakeSwarm, node: string, isOver: boolean) => void> = {
  failure: (swarm, node, isOver) => swarm.setMemberStatus(node, isOver ? "alive" : "failed"),
  drain: (swarm, node, isOver) =>
    swarm.setNode(node, { Availability: isOver ? "active" : "drain" }),
};

const DEPLOYMENT: Partial<ServiceSpec> = {
  Owner: { FrontEnd: "kubernetes", Kind: "Deployment", Name: "web" },
  UpdateConfig: budget(1, 0),
};
const COMPOSE_SERVICE: Partial<ServiceSpec> = {
  Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" },
  UpdateConfig: updateConfig({ Order: "start-first" }),
};

const WORKLOADS = [
  { name: "a Compose service", spec: COMPOSE_SERVICE, isRollingOut: false },
  { name: "a Deployment", spec: DEPLOYMENT, isRollingOut: false },
  { name: "a Deployment with a stalled rollout", spec: DEPLOYMENT, isRollingOut: true },
];

/** Starts one ready replica on n1. Later tasks are ready only if `readyIds` has them. */
async function startReplica(spec: Partial<ServiceSpec>, readyIds = new Set<string>()) {
  const swarm = createSwarm(1, { ready: ({ id }) => readyIds.has(id) });
  swarm.addService("web", { TaskTemplate: template(), ...spec });
  await swarm.run(500);
  for (const id of listTaskIds(swarm, "n1")) readyIds.add(id);
  await swarm.run(500);
  return swarm;
}

function listTaskIds(swarm: FakeSwarm, node: string): string[] {
  return listActive(swarm, "web")
    .filter(({ nodeId }) => swarm.view.nodes.get(nodeId)?.agentName === node)
    .map(({ id }) => id);
}

for (const { name, spec, isRollingOut } of WORKLOADS)
  for (const [first, setFirstOutage] of Object.entries(OUTAGES))
    for (const [second, setSecondOutage] of Object.entries(OUTAGES))
      describe(`${name}, after a ${first} of n1 and a ${second} of n2`, () => {
        for (const [node, setOutage] of Object.entries({ n1: setFirstOutage, n2: setSecondOutage }))
          it(`keeps the tasks of ${node} and creates no others when it returns`, async () => {
            await using swarm = await startReplica(spec);
            if (isRollingOut) swarm.setImage("web", "app:2");
            await swarm.run(500);
            swarm.addNode("n2");
            setFirstOutage(swarm, "n1", false);
            await swarm.run(3_000);
            const taskIds = listTaskIds(swarm, node);
            assert.equal(taskIds.length, isRollingOut ? 2 : 1);
            setSecondOutage(swarm, "n2", false);
            await swarm.run(3_000);
            setOutage(swarm, node, true);
            await swarm.run(3_000);
            assert.deepEqual(listTaskIds(swarm, node), taskIds);
            const settledIndex = swarm.view.index;
            await swarm.run(1_000);
            assert.equal(swarm.view.index, settledIndex, "the planner keeps writing");
          });
      });

it("keeps a ready replacement on a drained node if its predecessor is not ready", async () => {
  const readyIds = new Set<string>();
  const UpdateConfig = { ...budget(1, 0), MinReady: 5 * SECOND };
  await using swarm = await startReplica({ ...DEPLOYMENT, UpdateConfig }, readyIds);
  swarm.addNode("n2");
  swarm.setNode("n1", { Availability: "drain" });
  await swarm.run(1_000);
  readyIds.clear();
  for (const id of listTaskIds(swarm, "n2")) readyIds.add(id);
  await swarm.run(500);
  swarm.setNode("n1", { Availability: "active" });
  swarm.setNode("n2", { Availability: "drain" });
  await swarm.run(6_000);
  assert.equal(countReady(swarm, "web"), 1);
  for (const id of listTaskIds(swarm, "n1")) readyIds.add(id);
  await swarm.run(6_000);
  assert.deepEqual(listTaskIds(swarm, "n2"), []);
  assert.equal(countReady(swarm, "web"), 1);
});

it("keeps the surge limit when two nodes of a replica return as an update starts", async () => {
  await using swarm = await startReplica({ ...DEPLOYMENT, ...replicas(2) });
  swarm.addNode("n2");
  for (const node of ["n1", "n2"]) {
    swarm.setNode(node, { Availability: "drain" });
    await swarm.run(1_000);
  }
  assert.equal(listActive(swarm, "web").length, 6);
  const idsOnN2 = listTaskIds(swarm, "n2");
  for (const node of ["n1", "n2"]) swarm.setNode(node, { Availability: "active" });
  swarm.setImage("web", "app:2");
  await swarm.run(1_000);
  assert.deepEqual(listImagesBySlot(swarm, "web").toSorted(), ["app:1", "app:1", "app:2"]);
  const surgeIndex = Math.max(...listActive(swarm, "web").map(({ createIndex }) => createIndex));
  const stoppedOnN2 = swarm.tasks("web").filter(({ id }) => idsOnN2.includes(id));
  assert.equal(stoppedOnN2.length, 2);
  for (const { reason } of stoppedOnN2)
    assert.ok((reason?.index ?? assert.fail()) < surgeIndex, "stopped after the surge began");
});
