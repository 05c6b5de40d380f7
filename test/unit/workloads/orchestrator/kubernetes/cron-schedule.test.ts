import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getNextDueTime } from "../../../../../src/workloads/orchestrator/kubernetes/workloads/cron-schedule.ts";

/** A Friday. */
const ORIGIN = Date.UTC(2027, 0, 1);

function listRuns(schedule: string): string {
  let time = ORIGIN;
  return Array.from({ length: 3 }, () => {
    time = getNextDueTime({ schedule, origin: ORIGIN }, time) ?? 0;
    return new Date(time).toISOString().slice(5, 16);
  }).join(" ");
}

describe("the schedule of a CronJob", () => {
  for (const [schedule, runs] of [
    ["0 0 */2 * 1", "01-03T00:00 01-04T00:00 01-05T00:00"],
    ["0 0 */1 * 1", "01-04T00:00 01-11T00:00 01-18T00:00"],
    ["*/90 * * * *", "01-01T01:00 01-01T02:00 01-01T03:00"],
    ["0 0 */45 * *", "02-01T00:00 03-01T00:00 04-01T00:00"],
    ["0 0 ? * 1/2", "01-04T00:00 01-06T00:00 01-08T00:00"],
    ["0 0 1 FEB/5 ?", "02-01T00:00 07-01T00:00 12-01T00:00"],
    ["@midnight", "01-02T00:00 01-03T00:00 01-04T00:00"],
    ["@every 1h30m", "01-01T01:30 01-01T03:00 01-01T04:30"],
    // Kubernetes refuses these, but earlier versions of Kvorum stored them.
    ["0 0 L * *", "01-31T00:00 02-28T00:00 03-31T00:00"],
    ["0 0 * * 7", "01-03T00:00 01-10T00:00 01-17T00:00"],
    ["0 0 * * 1#2", "01-11T00:00 02-08T00:00 03-08T00:00"],
  ] as const)
    it(`runs "${schedule}" at ${runs}`, () => assert.equal(listRuns(schedule), runs));

  it("rejects a step of 0, a value out of range and an invalid interval", () => {
    for (const schedule of ["*/0 * * * *", "61/90 * * * *", "@every day"])
      assert.throws(() => listRuns(schedule), /Cannot read schedule|invalid duration/, schedule);
  });
});
