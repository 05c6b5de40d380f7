import { describe } from "node:test";
import { seedRangeTests } from "../../sim/seeds.ts";

// `npm test` runs the seeds below these ranges.
describe("Raft under random faults", () => seedRangeTests("raft", 61, 150));

describe("a cluster of full servers under random faults", () => seedRangeTests("server", 7, 60));

describe("agents that leave, crash, are removed and restart", () =>
  seedRangeTests("membership", 4, 33));
