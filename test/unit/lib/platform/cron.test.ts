import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getNextCronTime } from "../../../../src/lib/platform/index.ts";

/** This date is a Friday. */
const AFTER = Date.parse("2026-12-25T12:01:00Z");

const NEXT_TIMES: Readonly<Record<string, string | undefined>> = {
  "0/15 * * * *": "2026-12-25T12:15",
  "5/20 * * * *": "2026-12-25T12:05",
  "0 3 */2 * 1": "2027-01-11T03:00",
  "0 0 3 */2 * 1": "2027-01-11T03:00",
  " 0  3 28 * */2 ": "2027-01-28T03:00",
  "0 3 1-31/2 * 1": "2026-12-27T03:00",
  "0 3 1 * 1": "2026-12-28T03:00",
  "0 3 * * 1": "2026-12-28T03:00",
  "0 3 1 * *": "2027-01-01T03:00",
  "@weekly": "2026-12-27T00:00",
  "0 3 31 2 *": undefined,
};

describe("a cron schedule", () => {
  for (const [expression, expected] of Object.entries(NEXT_TIMES)) {
    it(`"${expression}" is next due ${expected ?? "never"}`, () => {
      const next = getNextCronTime({ expression, timeZone: "" }, AFTER);
      assert.equal(
        next === undefined ? undefined : new Date(next).toISOString().slice(0, 16),
        expected,
      );
    });
  }
});
