import { describe } from "node:test";
import { runGroupTests } from "../seeds.ts";

describe("the store with recoveries in simulation", () => runGroupTests("recoveries"));
