import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listProjectFiles, readProjectFile } from "./files.ts";

/** These files receive text that has no code. The list may only shrink. */
const PARSER_USERS = [
  "src/model/stored-explanations.ts",
  "src/workloads/cli/docker/converge.ts",
  "src/workloads/orchestrator/overview/stuck-objects.ts",
];

const WORKLOAD_CODE =
  /^src\/(model\/workload|cli\/docker|server\/overview|workloads\/(orchestrator|agent\/tasks|api\/compose|cli\/docker))\//;
const TEXT = String.raw`\b(error|message|Err|Message|Text)`;
const WORDING_CHECKS = [
  String.raw`${TEXT}\??\.(startsWith|endsWith|includes|match|split)\(`,
  String.raw`\.(test|exec)\([\w.?]*${TEXT}\)`,
  String.raw`(?<!typeof [\w.?]*)${TEXT} [!=]== ("[^"]|[A-Z_]{4})`,
];

function findSources(paths: RegExp, content: RegExp): readonly string[] {
  return listProjectFiles()
    .filter((path) => paths.test(path) && path.endsWith(".ts"))
    .filter((path) => content.test(readProjectFile(path)));
}

describe("reasons", () => {
  it("are parsed only where the text has no code", () => {
    assert.deepEqual(findSources(/^src\//, /\brecognizeExplanation[()]/), PARSER_USERS);
  });

  it("never decide the state of a workload by their wording", () => {
    assert.deepEqual(findSources(WORKLOAD_CODE, new RegExp(WORDING_CHECKS.join("|"))), []);
  });
});
