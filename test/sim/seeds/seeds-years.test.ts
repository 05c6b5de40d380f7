import { describe } from "node:test";
import { runGroupTests } from "../seeds.ts";

describe("years of operations in simulation", () => runGroupTests("years"));
