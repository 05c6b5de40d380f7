import { describe } from "node:test";
import { runGroupTests } from "../seeds.ts";

describe("a cluster with services and operators in simulation", () => runGroupTests("operations"));
