import { describe } from "node:test";
import { seedRangeTests } from "./seeds.ts";

describe("agents that leave, crash, are removed and restart", () =>
  seedRangeTests("membership", 1, 3));
