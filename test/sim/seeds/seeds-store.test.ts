import { describe } from "node:test";
import { runGroupTests } from "../seeds.ts";

describe("the store in simulation", () => runGroupTests("store"));
