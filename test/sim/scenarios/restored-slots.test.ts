import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SimRandom } from "../engine/random.ts";
import type { WorldModules } from "../sandbox/sandbox.ts";
import type { Api } from "../world/api.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const CLUSTER = { seed: 1, servers: 1, clients: 1, featureNames: ["workloads", "engine"] };
const IMAGE = "sim/slow-stop:1";
const DEADLINE_MS = 120_000;

async function deployService(node: string, api: Api) {
  const Placement = { Constraints: [`node.hostname==${node}`] };
  const spec = { Name: "web", TaskTemplate: { ContainerSpec: { Image: IMAGE }, Placement } };
  if ((await api.send("POST", "engine/services/create", spec)).status === 201) return;
  const version = await api.get("engine/services/web", "Version.Index");
  await api.expectStatus(200, "POST", `engine/services/web/update?version=${version}`, spec);
}

async function deployStatefulSet(node: string, { world }: Api, modules: WorldModules) {
  const labels = { app: "web" };
  const nodeSelector = { "kubernetes.io/hostname": node };
  const pod = { nodeSelector, containers: [{ name: "main", image: IMAGE }] };
  const template = { metadata: { labels }, spec: pod };
  const spec = { serviceName: "web", selector: { matchLabels: labels }, template };
  const user = new modules.VolumeUser(world, new SimRandom(1));
  const outcome = await user.run("apply", (connection) =>
    new modules.KubernetesClient(connection).apply("StatefulSet", "web", { spec }),
  );
  assert.equal(outcome, "ok");
}

const WORKLOADS = { "a stop-first service": deployService, "a StatefulSet": deployStatefulSet };

describe("a restore after a replica has moved to another node [slow]", () => {
  for (const [name, deploy] of Object.entries(WORKLOADS))
    it(`never runs two tasks of ${name} at once`, () =>
      runScenario(CLUSTER, async (world, api, modules) => {
        const listNodes = () =>
          world.agents
            .filter((agent) =>
              modules
                .getEngine(agent)
                .listRunning()
                .some((one) => !one.isHelper),
            )
            .map((agent) => agent.name);
        const expectOnlyOn = (node: string) =>
          expectWithin(world, DEADLINE_MS, () => {
            assert.ok(listNodes().length <= 1, "both nodes run the replica");
            return listNodes().includes(node);
          });
        await deploy("s1", api, modules);
        await expectOnlyOn("s1");
        const { body } = await api.send("GET", "snapshot");
        await deploy("c2", api, modules);
        await expectOnlyOn("c2");
        await api.put("snapshot", body);
        await expectOnlyOn("s1");
      }));
});
