import assert from "node:assert/strict";
import { SimRandom } from "../engine/random.ts";
import { runInSandbox, type WorldModules } from "../sandbox/sandbox.ts";
import { Api } from "../world/api.ts";
import type { FeatureRun, World } from "../world/interfaces.ts";
import type { PlanOptions } from "../world/plan.ts";
import type { AgentWorld } from "../world/world.ts";

type ScenarioOptions = Pick<
  PlanOptions,
  "seed" | "featureNames" | "servers" | "clients" | "usesDefaults"
> &
  FeatureRun & {
    readonly onLine?: ((line: string) => void) | undefined;
    readonly withinMs?: number;
  };

/** Plans three servers and two clients without faults, with only the given choices and features. */
export function planPlainCluster(seed: number, featureNames: readonly string[] = []): PlanOptions {
  return { seed, servers: 3, clients: 2, exactly: featureNames };
}

/** Forms a plain cluster, and runs a script on virtual time. */
export function runScenario(
  {
    seed,
    featureNames,
    servers = 3,
    clients = 2,
    usesDefaults,
    onLine,
    withinMs,
    ...hooks
  }: ScenarioOptions,
  script: (world: AgentWorld, api: Api, modules: WorldModules) => Promise<void>,
): Promise<void> {
  const plan = { ...planPlainCluster(seed, featureNames), servers, clients, usesDefaults };
  return runInSandbox({ seed, onLine, reusesModules: true }, async (modules, sandbox) => {
    const world = new modules.AgentWorld(sandbox, plan);
    world.features.set("scenario", hooks);
    await world.form();
    await world.drive(
      "scenario",
      () => script(world, new Api(world, new SimRandom(seed)), modules),
      withinMs,
    );
  });
}

/** Throws unless the condition holds within `ms` of virtual time. */
export async function expectWithin(world: World, ms: number, isDone: () => boolean): Promise<void> {
  assert.ok(await world.until(isDone, ms), `not within ${ms} ms: ${isDone}`);
}
