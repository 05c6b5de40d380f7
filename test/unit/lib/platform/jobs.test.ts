import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { JobSupervisor } from "../../../../src/lib/platform/index.ts";
import type { JobSpec } from "../../../../src/lib/platform/time/jobs.ts";
import { NoLeaderError, wrapError } from "../../../../src/lib/util/errors.ts";

const FAILING = { kind: "failing", error: "denied" };

function supervise(spec: Partial<JobSpec> = {}) {
  let nowMs = 0;
  const jobs = new JobSupervisor({ now: () => nowMs });
  const job = jobs.add({ name: "sync", ...spec });
  const getFaultAt = (ms: number) => {
    nowMs = ms;
    return jobs.listOverdue()[0]?.fault;
  };
  const fail = (error = new Error("denied")) =>
    assert.rejects(
      job.run(() => Promise.reject(error)),
      error,
    );
  const hang = () => void job.run(() => new Promise(() => undefined));
  return { jobs, job, getFaultAt, fail, hang };
}

describe("a supervised job", () => {
  it("is overdue once its failures span 30 s, until it succeeds", async () => {
    const { job, getFaultAt, fail } = supervise();
    await fail();
    assert.equal(getFaultAt(30_000), undefined);
    await fail();
    assert.deepEqual(getFaultAt(30_000), FAILING);
    assert.equal(await job.run(() => 7), 7);
    assert.equal(getFaultAt(900_000), undefined);
  });

  it("is overdue two minutes after a handled failure that is not retried", async () => {
    const { job, getFaultAt } = supervise();
    await job.run(() => job.recordFailure("denied"));
    assert.deepEqual([getFaultAt(120_000), getFaultAt(120_001)], [undefined, FAILING]);
  });

  it("hangs two minutes after its last progress", () => {
    const { job, getFaultAt, hang } = supervise();
    hang();
    assert.equal(getFaultAt(120_000), undefined);
    job.recordSuccess();
    assert.deepEqual([getFaultAt(240_000), getFaultAt(240_001)?.kind], [undefined, "hung"]);
  });

  it("does not count an error that a missing leader has caused", async () => {
    const { getFaultAt, fail } = supervise({ graceMs: 0 });
    await fail(wrapError("internal", "Cannot sync", new NoLeaderError()));
    assert.equal(getFaultAt(900_000), undefined);
  });

  it("recovers while its blocking query waits, and hangs if that never returns", async () => {
    const { getFaultAt, fail, hang } = supervise({ isBlocking: true });
    await fail();
    getFaultAt(30_000);
    await fail();
    hang();
    const kinds = [60_000, 60_001, 930_001].map((ms) => getFaultAt(ms)?.kind);
    assert.deepEqual(kinds, ["failing", undefined, "hung"]);
  });

  it("does not count the failures of a suspension after it has ended", async () => {
    let isSuspended = true;
    const { getFaultAt, fail } = supervise({ graceMs: 0, isSuspended: () => isSuspended });
    await fail();
    isSuspended = false;
    assert.equal(getFaultAt(0), undefined);
  });

  it("is removed when it is disposed or its signal aborts", () => {
    const stop = new AbortController();
    const { jobs } = supervise({ signal: stop.signal });
    jobs.add({ name: "other" })[Symbol.dispose]();
    assert.equal(jobs.list().length, 1);
    stop.abort();
    assert.deepEqual(jobs.list(), []);
  });
});

describe("the list of overdue jobs", () => {
  it("drops a passive job after a minute without attempts", () => {
    let now = 0;
    const jobs = new JobSupervisor({ now: () => now });
    const job = jobs.add({ name: "forwarding", isPassive: true });
    job.recordFailure("timeout");
    now += 30_000;
    job.recordFailure("timeout");
    assert.equal(jobs.listOverdue().length, 1);
    now += 61_000;
    assert.deepEqual(jobs.listOverdue(), []);
    job.recordFailure("timeout");
    assert.deepEqual(jobs.listOverdue(), []);
  });

  it("has one entry for a job that fails for many tasks", () => {
    const jobs = new JobSupervisor({ now: () => 0 });
    for (const name of ["rotation", "sync", "rotation"])
      jobs.add({ name, graceMs: 0 }).recordFailure("no space");
    assert.deepEqual(
      jobs.listOverdue().map(({ name }) => name),
      ["rotation", "sync"],
    );
  });
});
