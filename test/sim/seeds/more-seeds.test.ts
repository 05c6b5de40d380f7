import { describe } from "node:test";
import { seedRangeTests } from "../seeds.ts";

// `npm test` runs the seeds below this range.
describe("Raft under random faults", () => seedRangeTests("raft", 21, 150));
