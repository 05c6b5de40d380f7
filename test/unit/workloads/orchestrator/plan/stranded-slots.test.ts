// Rollouts of services that have replicas without a node.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, TaskSpec } from "../../../../../src/model/workload/index.ts";
import type { FakeSwarm } from "../support/fake-swarm.ts";
import {
  createSwarm,
  listActive,
  replicas,
  SECOND,
  template,
  updateConfig,
} from "../support/workloads.ts";

const NODES = ["n1", "n2", "n3"];
const ONE_PER_NODE = { Placement: { MaxReplicas: 1 } };
const FRONT_ENDS: Record<string, Partial<ServiceSpec>> = {
  Swarm: {},
  Compose: { Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" } },
};

function reserve(gibibytes: number): Partial<TaskSpec> {
  return { Resources: { Reservations: { MemoryBytes: gibibytes * 2 ** 30 } } };
}

const LIMITS: Record<string, Partial<ServiceSpec>> = {
  "a replica limit": { TaskTemplate: template(ONE_PER_NODE) },
  "full memory": { TaskTemplate: template(reserve(5)) },
  "a host port": {
    TaskTemplate: template(),
    EndpointSpec: {
      Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 80, PublishMode: "host" }],
    },
  },
};

/** Lists the images of the ready tasks on nodes that are up. */
function listServing(swarm: FakeSwarm): string[] {
  return listActive(swarm, "web")
    .filter(({ status }) => status.ready)
    .filter(({ nodeId }) => swarm.view.nodes.get(nodeId)?.status.state === "ready")
    .map(({ spec }) => spec.ContainerSpec?.Image ?? "")
    .sort();
}

function getState(swarm: FakeSwarm): string | undefined {
  return swarm.service("web").updateStatus?.state;
}

function getNode(swarm: FakeSwarm, slot: number): string {
  return listActive(swarm, "web").find((task) => task.slot === slot)?.nodeId ?? assert.fail();
}

for (const [frontEnd, owner] of Object.entries(FRONT_ENDS))
  describe(`a ${frontEnd} rollout`, () => {
    async function start(spec: Partial<ServiceSpec> = {}): Promise<FakeSwarm> {
      const swarm = createSwarm(3);
      swarm.addService("web", {
        ...owner,
        ...replicas(3),
        TaskTemplate: template(ONE_PER_NODE),
        UpdateConfig: updateConfig({ FailureAction: "rollback", Monitor: SECOND }),
        ...spec,
      });
      await swarm.run(2_000);
      return swarm;
    }

    for (const Order of ["stop-first", "start-first"] as const)
      for (const isScaledLast of [true, false])
        it(`rolls a process back with ${Order} past a pending replica that was added ${isScaledLast ? "after" : "before"} the update [slow]`, async () => {
          await using swarm = createSwarm(1);
          const buildRelease = (name: string): TaskSpec =>
            template({ ContainerSpec: { Image: "process", Command: [name] } });
          swarm.addService("web", {
            ...owner,
            ...LIMITS["a host port"],
            ...replicas(isScaledLast ? 1 : 2),
            TaskTemplate: buildRelease("good"),
            UpdateConfig: updateConfig({ Order }),
            RollbackConfig: updateConfig({ Order }),
          });
          await swarm.run(7_000);
          swarm.setService("web", { TaskTemplate: buildRelease("bad") });
          await swarm.run(9_000);
          if (isScaledLast) swarm.setService("web", replicas(2));
          await swarm.run(500);
          swarm.rollBack("web", isScaledLast ? 1 : undefined);
          await swarm.run(9_000);
          const tasks = listActive(swarm, "web").map(
            ({ spec, status }) => `${spec.ContainerSpec?.Command} ${status.state}`,
          );
          assert.deepEqual(tasks, ["good running", "good pending"]);
          assert.equal(getState(swarm), "rollback_completed");
        });

    for (const [limit, spec] of Object.entries(LIMITS)) {
      for (const slot of [1, 3])
        for (const isLostFirst of [true, false])
          it(`completes with ${limit} if replica ${slot} is lost ${isLostFirst ? "before" : "during"} it [slow]`, async () => {
            await using swarm = await start(spec);
            const node = getNode(swarm, slot);
            swarm.setMemberStatus(node, "failed");
            (swarm.nodes.get(node) ?? assert.fail()).connected = false;
            if (isLostFirst) await swarm.run(3_000);
            swarm.setImage("web", "app:2");
            await swarm.run(7_000, () => assert.notEqual(listServing(swarm).length, 0));
            assert.deepEqual(listServing(swarm), ["app:2", "app:2"]);
            assert.equal(getState(swarm), "completed");
            for (const name of ["n4", "n5"]) swarm.addNode(name);
            await swarm.run(2_000, () => assert.ok(!listServing(swarm).includes("app:1")));
            assert.deepEqual(listServing(swarm), ["app:2", "app:2", "app:2"]);
          });

      it(`completes with ${limit} and a pending replica`, async () => {
        await using swarm = await start({ ...spec, ...replicas(4) });
        swarm.setImage("web", "app:2");
        await swarm.run(6_000, () => assert.ok(listServing(swarm).length >= 2));
        assert.deepEqual(listServing(swarm), ["app:2", "app:2", "app:2"]);
        assert.equal(getState(swarm), "completed");
      });

      it(`frees the room of a replacement that never became ready, with ${limit}`, async () => {
        await using swarm = await start({ ...spec, ...replicas(2) });
        const node = getNode(swarm, frontEnd === "Swarm" ? 2 : 1);
        swarm.setImage("web", "broken");
        await swarm.run(1_000);
        swarm.setMemberStatus(node, "failed");
        await swarm.run(3_000);
        swarm.setMemberStatus(node, "alive");
        swarm.setService("web", replicas(3));
        await swarm.run(1_000);
        swarm.setImage("web", "app:2");
        await swarm.run(6_000);
        assert.deepEqual(listServing(swarm), ["app:2", "app:2", "app:2"]);
      });
    }

    it("completes if it also adds a replica that has no node", async () => {
      await using swarm = await start();
      swarm.setImage("web", "app:2");
      swarm.setService("web", replicas(4));
      await swarm.run(6_000);
      assert.equal(getState(swarm), "completed");
    });

    it("deploys a dependent service although a replica has no node", async () => {
      await using swarm = await start(replicas(4));
      swarm.setImage("web", "app:2");
      const DependsOn = [{ Service: "web", Condition: "ready" }] as const;
      swarm.addService("worker", { ...owner, TaskTemplate: template(), DependsOn });
      await swarm.run(1_500);
      assert.deepEqual(swarm.images("worker"), []);
      await swarm.run(5_000);
      assert.deepEqual(swarm.images("worker"), ["app:1"]);
    });

    it("does not spread a release that never becomes ready to a node that returns", async () => {
      await using swarm = await start();
      const node = getNode(swarm, 3);
      swarm.setMemberStatus(node, "failed");
      await swarm.run(3_000);
      swarm.setImage("web", "broken");
      await swarm.run(3_000);
      assert.deepEqual(listServing(swarm), ["app:1"]);
      swarm.setMemberStatus(node, "alive");
      await swarm.run(3_000);
      assert.deepEqual(listServing(swarm), ["app:1", "app:1"]);
    });

    it("starts with the pending replicas for which the new revision has room", async () => {
      await using swarm = await start({
        ...replicas(8),
        TaskTemplate: template(reserve(5)),
        UpdateConfig: updateConfig({ Parallelism: 2, Monitor: SECOND }),
      });
      swarm.setService("web", { TaskTemplate: template(reserve(3)) });
      await swarm.run(7_000, () => assert.ok(listServing(swarm).length >= 3));
      assert.equal(listServing(swarm).length, 6);
      assert.equal(getState(swarm), "completed");
    });

    it("rolls back a release that fits on no node", async () => {
      const Labels = { "kvorum.update.deadline": "2s" };
      await using swarm = await start({ ...replicas(4), Labels });
      swarm.setService("web", { TaskTemplate: template(reserve(9)) });
      await swarm.run(4_000, () => assert.equal(listServing(swarm).length, 3));
      assert.match(getState(swarm) ?? "", /^rollback/);
    });

    it("does not use a pending replica as its canary", async () => {
      await using swarm = await start({ ...replicas(4), Labels: { "kvorum.update.canary": "1" } });
      swarm.setImage("web", "app:2");
      await swarm.run(4_000);
      assert.deepEqual(listServing(swarm), ["app:1", "app:1", "app:2"]);
      assert.equal(swarm.service("web").updateStatus?.awaitsPromotion, true);
    });

    for (const Availability of ["drain", "pause"] as const)
      it(`updates the other replicas if a node's availability is ${Availability}`, async () => {
        await using swarm = await start();
        swarm.setNode(getNode(swarm, frontEnd === "Swarm" ? 1 : 3), { Availability });
        await swarm.run(1_000);
        swarm.setImage("web", "app:2");
        await swarm.run(4_000);
        assert.deepEqual(listServing(swarm).slice(-2), ["app:2", "app:2"]);
      });

    it("keeps one replica on each node, although one node is busier", async () => {
      const UpdateConfig = updateConfig({ Order: "start-first" });
      await using swarm = await start({ TaskTemplate: template(), UpdateConfig });
      const Constraints = [`node.hostname==${getNode(swarm, frontEnd === "Swarm" ? 3 : 1)}`];
      swarm.addService("other", { TaskTemplate: template({ Placement: { Constraints } }) });
      await swarm.run(500);
      swarm.setImage("web", "app:2");
      await swarm.run(4_000);
      const nodes = listActive(swarm, "web").map(({ nodeId }) => nodeId);
      assert.deepEqual(nodes.sort(), NODES);
    });
  });
