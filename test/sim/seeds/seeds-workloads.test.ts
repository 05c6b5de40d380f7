import { describe } from "node:test";
import { runGroupTests } from "../seeds.ts";

describe("a cluster with workloads in simulation", () => runGroupTests("workloads"));
