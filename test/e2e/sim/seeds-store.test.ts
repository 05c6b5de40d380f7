import { describe } from "node:test";
import { runGroupTests } from "../../sim/seeds.ts";

describe("the store in simulation", () => runGroupTests("store"));
