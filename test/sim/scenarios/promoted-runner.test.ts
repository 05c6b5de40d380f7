import assert from "node:assert/strict";
import { it } from "node:test";
import { SimRandom } from "../engine/random.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const FEATURES = ["workloads", "swarm", "acls", "engine"];
const STALL_MS = 600_000;

it("a promoted worker starts no task of its earlier role while an old call is pending [slow]", () =>
  runScenario(
    { seed: 1, servers: 1, clients: 1, featureNames: FEATURES },
    async (world, api, modules) => {
      const [manager, worker] = [world.getAgent(0), world.getAgent(1)];
      const user = new modules.VolumeUser(world, new SimRandom(1));
      const scale = async (replicas: number): Promise<void> => {
        const labels = { app: "web" };
        const containers = [{ name: "main", image: "sim/slow-stop:1" }];
        const pod = { nodeSelector: { "kubernetes.io/hostname": worker.name }, containers };
        const template = { metadata: { labels }, spec: pod };
        const spec = { replicas, serviceName: "web", selector: { matchLabels: labels }, template };
        const outcome = await user.run("apply", (connection) =>
          new modules.KubernetesClient(connection).apply("StatefulSet", "web", { spec }),
        );
        assert.equal(outcome, "ok");
      };
      const countTasks = async (): Promise<number> =>
        (await manager.http("GET", "/v1/engine/tasks")).json<unknown[]>().length;

      // The pod stays in a loop of failed pulls.
      const engine = modules.getEngine(worker);
      engine.registry.isDown = true;
      await scale(1);
      await world.scheduler.sleep(5_000);
      assert.equal(await countTasks(), 1);

      // A new join token makes the worker renew its access token.
      const backend = worker.running?.ownBackend ?? assert.fail("the worker is down");
      const call = backend.call.bind(backend);
      let hasStalled = false;
      backend.call = (method, request, onCancel) => {
        if (method !== "Swarm.RenewToken") return call(method, request, onCancel);
        hasStalled = true;
        return world.scheduler.sleep(STALL_MS).then(() => call(method, request, onCancel));
      };
      const swarmVersion = await api.get("engine/swarm", "Version.Index");
      const rotation = `engine/swarm/update?version=${swarmVersion}&rotateWorkerToken=true`;
      await api.expectStatus(200, "POST", rotation, await api.get("engine/swarm", "Spec"));
      await expectWithin(world, 60_000, () => hasStalled);

      const node = `engine/nodes/${worker.name}`;
      const [id, version] = [await api.get(node, "ID"), await api.get(node, "Version.Index")];
      const promotion = { Role: "manager", Availability: "active" };
      await api.expectStatus(
        200,
        "POST",
        `engine/nodes/${id}/update?version=${version}`,
        promotion,
      );
      await expectWithin(world, 60_000, () => worker.server !== undefined);

      await scale(0);
      await world.scheduler.sleep(30_000);
      assert.equal(await countTasks(), 0);
      engine.registry.isDown = false;
      const isRunning = () => engine.listRunning().some(({ isHelper }) => !isHelper);
      assert.equal(await world.until(isRunning, STALL_MS / 2), false);
    },
  ));
