import { describe, it } from "node:test";
import { DURABILITY_CHECKS } from "./durability-checks.ts";
import { loadStorageModules } from "./load-storage.ts";

const modules = await loadStorageModules();

describe("storage on a disk that loses unsynced writes", () => {
  for (const [title, check] of Object.entries(DURABILITY_CHECKS)) it(title, () => check(modules));
});
