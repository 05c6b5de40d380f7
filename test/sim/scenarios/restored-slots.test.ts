import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getResource } from "../../../src/model/index.ts";
import { SimRandom } from "../engine/random.ts";
import type { WorldModules } from "../sandbox/sandbox.ts";
import type { Api } from "../world/api.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const CLUSTER = { seed: 1, servers: 1, clients: 1, featureNames: ["workloads", "engine"] };
const DEADLINE_MS = 120_000;

interface Release {
  readonly node: string;
  readonly image: string;
}

async function deployService({ node, image }: Release, api: Api) {
  const Placement = { Constraints: [`node.hostname==${node}`] };
  const spec = { Name: "web", TaskTemplate: { ContainerSpec: { Image: image }, Placement } };
  if ((await api.send("POST", "engine/services/create", spec)).status === 201) return;
  const version = await api.get("engine/services/web", "Version.Index");
  await api.expectStatus(200, "POST", `engine/services/web/update?version=${version}`, spec);
}

async function deployStatefulSet({ node, image }: Release, { world }: Api, modules: WorldModules) {
  const labels = { app: "web" };
  const nodeSelector = { "kubernetes.io/hostname": node };
  const pod = { nodeSelector, containers: [{ name: "main", image }] };
  const template = { metadata: { labels }, spec: pod };
  const spec = { serviceName: "web", selector: { matchLabels: labels }, template };
  const user = new modules.VolumeUser(world, new SimRandom(1));
  const outcome = await user.run("apply", (connection) =>
    new modules.KubernetesClient(connection).apply("StatefulSet", "web", { spec }),
  );
  assert.equal(outcome, "ok");
}

const WORKLOADS = { "a stop-first service": deployService, "a StatefulSet": deployStatefulSet };

/** Runs a replica on s1, saves a backup during an update, replaces it on `node`, and restores. */
async function restoreAfterUpdate(
  deploy: typeof deployStatefulSet,
  node: string,
  api: Api,
  modules: WorldModules,
) {
  const { world } = api;
  const listReplicas = () =>
    world.agents.flatMap((agent) =>
      modules
        .getEngine(agent)
        .listRunning()
        .filter(({ isHelper }) => !isHelper)
        .map((container) => ({ container, host: agent.name })),
    );
  const expectReplacementOn = (expected: string) => {
    const previous = listReplicas()[0]?.container;
    return expectWithin(world, DEADLINE_MS, () => {
      const replicas = listReplicas();
      assert.ok(replicas.length <= 1, "two tasks run the replica");
      return replicas.some(({ container, host }) => container !== previous && host === expected);
    });
  };
  let revision = 0;
  const updateOn = async (target: string) => {
    const release = { node: target, image: `sim/slow-stop:${++revision}` };
    await Promise.all([expectReplacementOn(target), deploy(release, api, modules)]);
  };
  await updateOn("s1");
  await updateOn("s1");
  const { body } = await api.send("GET", "snapshot");
  await updateOn(node);
  await api.put("snapshot", body);
  return { updateOn, expectReplacementOn };
}

describe("a restore after a replica was replaced [slow]", () => {
  for (const [name, deploy] of Object.entries(WORKLOADS)) {
    it(`runs one task of ${name} at a time if the replica has moved`, () =>
      runScenario(CLUSTER, async (_world, api, modules) => {
        const { expectReplacementOn } = await restoreAfterUpdate(deploy, "c2", api, modules);
        await expectReplacementOn("s1");
      }));

    it(`runs one task of ${name} at a time if the replica moves next`, () =>
      runScenario(CLUSTER, async (_world, api, modules) => {
        const { updateOn } = await restoreAfterUpdate(deploy, "s1", api, modules);
        await updateOn("c2");
      }));
  }

  it("completes an update that was in progress at the time of the backup", () =>
    runScenario(CLUSTER, async (_world, api, modules) => {
      await restoreAfterUpdate(deployService, "c2", api, modules);
      await api.expect("engine/services/web", "UpdateStatus.State", "completed", DEADLINE_MS);
    }));

  it("shows the pod that it stops as terminating", () =>
    runScenario(CLUSTER, async (world, api, modules) => {
      await restoreAfterUpdate(deployStatefulSet, "c2", api, modules);
      await expectWithin(world, 5_000, () => {
        const { resources } = world.leader()?.server?.state.workloads.view() ?? assert.fail();
        const pod = getResource(resources, "Pod", "default", "web-0")?.object;
        return pod?.spec.nodeName === "c2" && pod.metadata.deletionTimestamp !== undefined;
      });
    }));
});
