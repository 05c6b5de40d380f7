import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  decodeJobsTag,
  encodeJobsTag,
  getProblemId,
  type OverdueJob,
} from "../../../src/model/index.ts";
import {
  buildJobProblems,
  omitJobsDuringOutages,
} from "../../../src/server/overview/job-problems.ts";
import { addNextStep } from "../../../src/server/overview/next-step.ts";
import { buildNodeProblem } from "../../../src/server/overview/store-health.ts";

function buildJob(error: string, problem?: string): OverdueJob {
  return { name: "sync", problem, fault: { kind: "failing", error } };
}

describe("the problems of overdue jobs", () => {
  it("count the jobs that do not fit into a tag, and keep both ends of a long error", () => {
    const jobs = Array.from({ length: 9 }, () => buildJob(`open ${"я".repeat(300)}: EIO`));
    const tag = encodeJobsTag(jobs, 200);
    assert.ok(Buffer.byteLength(tag) <= 200);
    const [problem] = buildJobProblems("n1", decodeJobsTag(tag));
    assert.equal(problem?.Count, 9);
    assert.match(problem.Message, /"sync" fails on n1: open я+…я+: EIO.*Other jobs.*: 8$/);
  });

  it("count an unreadable tag as one job", () => {
    for (const tag of ["", "{}", "[-1]", "[0,null]", '[0,["sync","",{}]]'])
      assert.deepEqual(decodeJobsTag(tag), { jobs: [], omitted: 1 }, tag);
  });

  it("have the job's own code if this version knows it", () => {
    const jobs = [buildJob("full", "backup-failing"), buildJob("denied", "newer-code")];
    const ids = buildJobProblems("n1", { jobs }).map(getProblemId);
    assert.deepEqual(ids, ["cluster/backup-failing", "node/n1/background-job-failing"]);
  });

  it("are omitted during an outage of their node or of the cluster", () => {
    const ofJobs = ["n1", "n2"].flatMap((node) =>
      buildJobProblems(node, { jobs: [buildJob("timeout")] }),
    );
    const ofNode = buildNodeProblem("calls-failing", "n1");
    assert.deepEqual(omitJobsDuringOutages([ofNode, ...ofJobs]), [ofNode, ofJobs[1]]);
    const ofCluster = buildNodeProblem("commits-stalled", "");
    assert.deepEqual(omitJobsDuringOutages([ofCluster, ...ofJobs]), [ofCluster]);
  });
});

it("suggests the log of the server whose backup job fails, even if it is a follower", () => {
  const fault = { kind: "failing", error: "EMFILE" } as const;
  const jobs = [{ name: "scheduled backup", problem: "backup-failing", fault }];
  const [problem = assert.fail()] = buildJobProblems("follower", { jobs });
  assert.match(addNextStep(problem, "leader").Remedies?.[0]?.Text ?? "", /log on follower/);
});
