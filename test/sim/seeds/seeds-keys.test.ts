import { describe } from "node:test";
import { runGroupTests } from "../seeds.ts";

describe("a cluster with streams, history and expiry in simulation", () => runGroupTests("keys"));
