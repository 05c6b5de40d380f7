import { describe } from "node:test";
import { runGroupTests } from "../../sim/seeds.ts";

describe("a cluster with workloads in simulation", () => runGroupTests("workloads"));
