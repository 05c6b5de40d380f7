import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import { it } from "node:test";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { ReportedProblem } from "../../../../src/model/index.ts";
import { decodeLogRequest } from "../../../../src/model/workload/index.ts";
import { addLogLines } from "../../../../src/server/notify/log-lines.ts";
import { toNotifiedProblem } from "../../../../src/server/notify/sightings.ts";
import { TaskLogBroker } from "../../../../src/workloads/orchestrator/log-broker.ts";
import { readLogTail } from "../../../../src/workloads/orchestrator/overview/log-tail.ts";

const CRASH: ReportedProblem = {
  ID: "service/app/failing",
  Code: "task-failed",
  Severity: "critical",
  Service: "app",
  Node: "n1",
  Message: "failed",
  Count: 1,
  Since: 0,
  TaskID: "t1",
  ExitCode: 3,
};
const CHANGES = [{ phase: "starting", problem: toNotifiedProblem(CRASH) }] as const;

it("adds the log of a task that has exited to its notice, without color codes", async (t) => {
  const logs = new TaskLogBroker(realClock);
  t.after(() => logs.close());
  const fireEvent = (_name: string, payload: Uint8Array): void => {
    const { session, of } = decodeLogRequest(payload) ?? assert.fail();
    assert.deepEqual(of, { taskId: "t1" });
    const line = { stream: "stderr", at: 0, text: Buffer.from("\u001b[31mno database") } as const;
    void logs.push(session, [{ taskId: "t1", lines: [line], isLast: true, fault: "" }]);
  };
  const random = { int: (n: number) => randomInt(n), bytes: (n: number) => randomBytes(n) };
  const deps = { platform: { clock: realClock, random }, logs, fireEvent };
  const [change] = await addLogLines(CHANGES, [CRASH], (problem) => readLogTail(problem, deps));
  assert.deepEqual(change?.problem.details, ["failed", "Log: no database"]);
});

it("leaves a notice as it is if the log cannot be read", async () => {
  const refuse = () => Promise.reject(new KvorumError("unavailable", "too many readers"));
  assert.deepEqual(await addLogLines(CHANGES, [CRASH], refuse), CHANGES);
});
