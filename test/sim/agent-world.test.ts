import { seedTests } from "./seeds.ts";

seedTests("agents");
