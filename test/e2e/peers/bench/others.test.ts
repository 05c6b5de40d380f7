import { describe } from "node:test";
import { SECTIONS } from "../../../../scripts/bench/sections.ts";
import { testSections, WITH_CLIENT_AGENTS } from "./quick-run.ts";

describe("a quick benchmark", () =>
  testSections(Object.keys(SECTIONS).filter((name) => !WITH_CLIENT_AGENTS.includes(name))));
