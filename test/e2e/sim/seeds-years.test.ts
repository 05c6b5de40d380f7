import { describe } from "node:test";
import { runGroupTests } from "../../sim/seeds.ts";

describe("years of operations in simulation", () => runGroupTests("years"));
