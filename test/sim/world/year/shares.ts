import { EVENTS } from "../promises/events.ts";
import type { WorldSize } from "../store-world.ts";

export const YEAR_EVENTS = EVENTS.filter(({ yearShare }) => yearShare !== undefined);

export const YEAR_WORLD_SIZE: WorldSize = {
  servers: [3, 3, 3, 1],
  clients: [2],
  quotasKiB: [0],
  stormMs: 0,
};

/**
 * The fraction of eligible seeds that have each choice or feature in `--world year`. All others are
 * off. Half of the clusters come from `init`, and half from configuration files.
 */
export const YEAR_WORLD_SHARES: Readonly<Record<string, number>> = {
  workloads: 0.5,
  swarm: 1,
  acls: 1,
  year: 1,
  ...Object.fromEntries(YEAR_EVENTS.map(({ name, yearShare = 0 }) => [name, yearShare])),
};
