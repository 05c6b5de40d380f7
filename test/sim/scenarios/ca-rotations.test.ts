import { describe, it } from "node:test";
import type { WorldAgent } from "../world/interfaces.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const WITHIN_MS = 60_000;

function countTrustedCas({ running }: WorldAgent): number | undefined {
  return running?.identity?.authorities.length;
}

describe("a CA rotation", () => {
  it("makes a manager that missed its end stop trusting the previous CA [slow]", () =>
    runScenario({ seed: 1, clients: 1, featureNames: ["swarm"] }, async (world) => {
      const [first, manager, worker] = [world.getAgent(0), world.getAgent(2), world.getAgent(3)];
      worker.crash(false);
      const swarm = await first.http("GET", "/v1/engine/swarm");
      const { Version, Spec } = swarm.json<{ Version: { Index: number }; Spec: object }>();
      const body = { ...Spec, CAConfig: { ForceRotate: 1 } };
      await first.http("POST", `/v1/engine/swarm/update?version=${Version.Index}`, { body });
      await expectWithin(world, WITHIN_MS, () => countTrustedCas(manager) === 2);
      await world.scheduler.sleep(1_000);
      manager.crash(false);
      worker.start();
      await expectWithin(world, WITHIN_MS, () => countTrustedCas(first) === 1);
      manager.start();
      await expectWithin(world, WITHIN_MS, () => countTrustedCas(manager) === 1);
    }));
});
