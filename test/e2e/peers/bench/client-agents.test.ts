import { describe } from "node:test";
import { testSections, WITH_CLIENT_AGENTS } from "./quick-run.ts";

describe("a quick benchmark with client agents", () => testSections(WITH_CLIENT_AGENTS));
