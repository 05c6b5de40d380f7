import { describe } from "node:test";
import { runGroupTests } from "../../sim/seeds.ts";

describe("the store with recoveries in simulation", () => runGroupTests("recoveries"));
