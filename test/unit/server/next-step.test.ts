import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { splitShellWords } from "../../../src/lib/util/shell.ts";
import {
  type ClusterProblem,
  describeProblem,
  explain,
  suggestAgentStart,
} from "../../../src/model/index.ts";
import { addNextStep } from "../../../src/server/overview/next-step.ts";
import { buildNodeProblem } from "../../../src/server/overview/store-health.ts";

const EMPTY = explain("fix-empty-volume", { command: "kvorum volume adopt --empty pg" });
const EMPTY_LINE = `→ Can lose data: ${EMPTY.Text}`;

function listLines(fields: Partial<ClusterProblem>): readonly string[] {
  const problem = { ...buildNodeProblem("unschedulable", ""), Service: "db", ...fields };
  return describeProblem(addNextStep(problem, "s1")).details;
}

describe("a problem's remedies", () => {
  it("begin with a safe command on its own line, and end with those that lose data", () => {
    const lines = listLines({ Remedies: [EMPTY, suggestAgentStart("n2")] });
    assert.deepEqual(lines.slice(1), ["    sudo systemctl start kvorum", EMPTY_LINE]);
  });

  it("begin with an inspection if none is safe", () => {
    assert.deepEqual(listLines({ Remedies: [EMPTY] }).slice(1), ["    kvorum why db", EMPTY_LINE]);
    assert.equal(
      listLines({ Code: "crash-loop", TaskID: "t" })[1],
      "    kvorum service logs --tail 50 db",
    );
  });

  it("begin with an inspection if the first advice has no command", () => {
    const advice = explain("fix-add-node");
    assert.deepEqual(listLines({ Remedies: [advice] }).slice(1), [
      "    kvorum why db",
      `→ ${advice.Text}`,
    ]);
  });

  it("quote a name that a shell would interpret", () => {
    const Service = "it's $HOME; a b";
    assert.deepEqual(splitShellWords(listLines({ Service })[1] ?? ""), ["kvorum", "why", Service]);
  });
});
