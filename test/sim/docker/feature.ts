import type { SimRandom } from "../engine/random.ts";
import type { Feature, FeatureRun, World, WorldAgent } from "../world/interfaces.ts";
import { SimEngine } from "./engine.ts";
import { SimRegistry } from "./images.ts";
import { createEnginePlatform } from "./platform.ts";

const MEAN_FAULT_INTERVAL_MS = 15_000;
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
      const isCalm = (): boolean => world.calmSinceMs !== undefined;
      while (!(await world.until(isCalm, random.exponential(MEAN_FAULT_INTERVAL_MS))))
        await injectFault(world, random);
    },
  }),
};

export function getEngine(agent: WorldAgent): SimEngine {
  const engine = engines.get(agent);
  if (engine === undefined) throw new Error(`${agent.name} has no engine`);
  return engine;
}

async function injectFault({ agents, scheduler }: World, random: SimRandom): Promise<void> {
  const engine = getEngine(random.pick(agents));
  const downMs = random.pick([500, 3000, 20_000]);
  if (random.chance(0.7)) return engine.restart(downMs);
  scheduler.trace(`the registry is down for ${downMs} ms`);
  engine.registry.isDown = true;
  await scheduler.sleep(downMs);
  engine.registry.isDown = false;
}
