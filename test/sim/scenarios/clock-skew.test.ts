import { describe, it } from "node:test";
import { runScenario } from "./scenario.ts";

const CLUSTER = { seed: 1, servers: 1, clients: 1, featureNames: ["workloads", "engine"] };
const SKEWS_MS = { ahead: 240_000, behind: -240_000 };
const OUTCOMES = { "sim/serve:2": "completed", "sim/fail:2": "paused" };

function buildSpec(Image: string) {
  return {
    Name: "web",
    Mode: { Replicated: { Replicas: 3 } },
    TaskTemplate: { ContainerSpec: { Image }, Placement: { Constraints: ["node.role==worker"] } },
  };
}

for (const [direction, skewMs] of Object.entries(SKEWS_MS))
  describe(`a rollout on a node whose clock is ${direction} [slow]`, () => {
    for (const [image, state] of Object.entries(OUTCOMES))
      it(`is ${state} within a minute with ${image}`, () =>
        runScenario(CLUSTER, async (world, api) => {
          world.getAgent(1).run?.process.stepWall(skewMs);
          await api.expectStatus(201, "POST", "engine/services/create", buildSpec("sim/serve:1"));
          await api.expect(
            "engine/services?status=true",
            "0.ServiceStatus.RunningTasks",
            3,
            20_000,
          );
          const version = await api.get("engine/services/web", "Version.Index");
          await api.send("POST", `engine/services/web/update?version=${version}`, buildSpec(image));
          await api.expect("engine/services/web", "UpdateStatus.State", state, 60_000);
        }));
  });
