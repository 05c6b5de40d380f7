import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listProjectFiles, readProjectFile } from "./files.ts";

const ALLOWED_PATHS = [
  "src/workloads/orchestrator/plan/volumes/resolver/",
  "src/server/state/workloads/restore/legacy-volumes.ts",
];
/** These files declare each field's type, and its source in a restore. */
const DECLARING_FILES = [
  "src/model/workload/rows.ts",
  "src/server/state/workloads/restore/fields.ts",
];

describe("the volume bindings of services", () => {
  for (const field of ["volumeBindings", "retainedBindings"])
    it(`are accessed as ${field} only by the resolver and the legacy restore rules`, () => {
      const mentions = listProjectFiles()
        .filter((path) => /^src\/.*\.tsx?$/.test(path))
        .filter((path) => !ALLOWED_PATHS.some((allowed) => path.startsWith(allowed)))
        .flatMap((path) =>
          [...readProjectFile(path).matchAll(new RegExp(field, "g"))].map(() => path),
        );
      assert.deepEqual(mentions.sort(), DECLARING_FILES);
    });
});
