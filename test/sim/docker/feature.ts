import type { Feature, FeatureRun, World, WorldAgent } from "../world/interfaces.ts";
import { SimEngine } from "./engine.ts";
import { SimRegistry } from "./images.ts";
import { createEnginePlatform } from "./platform.ts";

const MEAN_FAULT_INTERVAL_MS = 25_000;
const OUTAGES_MS = [500, 3_000, 20_000];
const engines = new WeakMap<WorldAgent, SimEngine>();

/** Gives each machine an engine. */
export const engineFeature: Feature = {
  name: "engine",
  share: 1,
  requires: ["workloads"],
  create({ scheduler, agents }, random) {
    const registry = new SimRegistry();
    for (const agent of agents) {
      const { name } = agent;
      engines.set(agent, new SimEngine({ name, scheduler, registry, random: random.fork(name) }));
    }
    return {
      settings: () => ({ engine: "tcp://127.0.0.1:2375" }),
      extendPlatform({ agent, process }, { files }) {
        getEngine(agent).powerOn();
        return createEnginePlatform(getEngine(agent), process, files);
      },
      onExit({ agent }, powerLoss) {
        if (powerLoss) getEngine(agent).powerOff();
      },
    };
  },
};

/** Restarts engines and takes the registry down. */
export const engineFaultsFeature: Feature = {
  name: "engine-faults",
  share: 0.5,
  requires: ["engine"],
  create: (world, random): FeatureRun => ({
    async run() {
      for (const inject of [restartEngine, stopRegistry]) {
        let isActive = false;
        world.repeatFault(inject.name, MEAN_FAULT_INTERVAL_MS, async () => {
          if (isActive) return false;
          isActive = true;
          await inject(getEngine(random.pick(world.agents)), random.pick(OUTAGES_MS), world);
          isActive = false;
          return true;
        });
      }
    },
  }),
};

export function getEngine(agent: WorldAgent): SimEngine {
  const engine = engines.get(agent);
  if (engine === undefined) throw new Error(`${agent.name} has no engine`);
  return engine;
}

function restartEngine(engine: SimEngine, downMs: number): Promise<void> {
  return engine.restart(downMs);
}

async function stopRegistry(
  engine: SimEngine,
  downMs: number,
  { scheduler }: World,
): Promise<void> {
  scheduler.trace(`the registry is down for ${downMs} ms`);
  engine.registry.isDown = true;
  await scheduler.sleep(downMs);
  engine.registry.isDown = false;
}
