import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import {
  type ClusterProblem,
  explain,
  quote,
  type ReportedProblem,
  toProblemText,
} from "../../../../src/model/index.ts";
import { listSightings } from "../../../../src/server/notify/sightings.ts";
import { explainExit, explainSlowStart } from "../../../../src/workloads/agent/tasks/errors.ts";

const text = "password (a); hunter2";
const BASE = { Severity: "critical", Service: "app", Node: "n1", Count: 1 } as const;
const REASONS = [
  explain("readiness-failed", { text }),
  explain("startup-failed", { text }),
  explainExit(137, explain("liveness-failed", { text })),
  explainSlowStart(text),
  explainExit(137, quote(`dockerexec: unhealthy container: ${text}`)),
  explainExit(0, quote(`unhealthy: ${text}`)),
];
const PROBLEMS: readonly ClusterProblem[] = [
  { ...BASE, Code: "check-failing", Message: text },
  ...REASONS.map((reason) => ({ ...BASE, Code: "crash-loop" as const, ...toProblemText(reason) })),
];

const sight = (problem: Omit<ReportedProblem, "ID" | "Since">) =>
  runAllSteps(listSightings([{ ...problem, ID: "id", Since: 0 }]));

describe("the output of a health check in a notification", () => {
  it("is kept apart from the problem, and from a problem that has it as an effect", () => {
    for (const problem of PROBLEMS)
      for (const sightings of [
        sight(problem),
        sight({ ...BASE, Code: "node-down", Message: "", Effects: [problem] }),
      ]) {
        assert.doesNotMatch(JSON.stringify(sightings.map((each) => each.problem)), /passw|hunter/);
        assert.match(sightings[0]?.withCheckOutput?.details.join() ?? "", /hunter2/);
      }
  });

  it("is cut from a message that still says which check has failed", () => {
    const [sighting] = sight({ ...BASE, Code: "task-unready", ...toProblemText(REASONS[0]) });
    assert.deepEqual(sighting?.problem.details, ["readiness probe failed"]);
  });
});
