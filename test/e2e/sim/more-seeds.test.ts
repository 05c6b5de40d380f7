import { describe } from "node:test";
import { seedRangeTests } from "../../sim/seeds.ts";

// Start at seed 21, because `npm test` already runs the first 20 seeds.
describe("a cluster of full servers under random faults", () => seedRangeTests("server", 21, 70));

describe("agents that leave, crash, are removed and restart", () =>
  seedRangeTests("membership", 4, 33));
