import { defineSwarmTests } from "./swarm/suite.ts";

await defineSwarmTests("services");
