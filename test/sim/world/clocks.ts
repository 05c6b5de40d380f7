import { SimProcess } from "../engine/process.ts";
import type { Feature, World } from "./interfaces.ts";

/**
 * Agents differ by up to 10% (guarantees.md#writes), and a lock's holder differs from each by less
 * than 5% (guarantees.md#locks). No clock is fast, so no timer fires early in simulation time.
 */
export const MIN_CLOCK_RATE = 0.91;
const HOLDER_CLOCK_RATE = 0.954;

/** Gives each process a monotonic clock with its own rate, mostly at one of the bounds. */
export const clockRatesFeature: Feature = {
  name: "clock-rates",
  share: 0.35,
  create: (_world, random) => ({
    extendPlatform({ process }) {
      process.runClockAt(random.pick([MIN_CLOCK_RATE, 1, random.between(MIN_CLOCK_RATE, 1)]));
      return {};
    },
  }),
};

/** Lets ticks take time, so that messages and faults arrive between the slices of a job. */
export const slowTicksFeature: Feature = {
  name: "slow-ticks",
  share: 0.7,
  requires: ["short-slices"],
  create: (_world, random) => ({
    extendPlatform({ process }) {
      process.tickMs = random.pick([0.02, 0.1, 0.5]);
      return {};
    },
  }),
};

/** Creates the clock of a program that holds locks. */
export function createHolderClock(world: World): SimProcess {
  const clock = new SimProcess(world.scheduler, "holder", 0);
  if (world.has("clock-rates")) clock.runClockAt(HOLDER_CLOCK_RATE);
  return clock;
}
