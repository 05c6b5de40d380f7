import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { PoolMember } from "../../../../src/cluster/gossip/index.ts";
import {
  FaultTagLimiter,
  MAX_AGENTS_PER_FAULT_TAG,
} from "../../../../src/daemon/roles/membership/fault-tag-limiter.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

const TAG = "fault";

/** Returns how many agents have the tag after each round. A tag is seen from the next round on. */
function countReports(size: number, faulty: number, rounds: number): readonly number[] {
  const random = { int: createSeededRandom(1) };
  const build = (hasTag: boolean): PoolMember =>
    ({
      status: "alive",
      tags: new Map(hasTag ? [[TAG, "1"]] : []) as PoolMember["tags"],
    }) as PoolMember;
  let members = Array.from({ length: size }, () => build(false));
  const limiters = members.slice(0, faulty).map((_, at) => {
    const lan = { members: () => members, localMember: () => members[at] ?? assert.fail() };
    return new FaultTagLimiter(lan, random);
  });
  return Array.from({ length: rounds }, () => {
    members = members.map((_, at) => build(limiters[at]?.shouldReport(TAG, true) === true));
    return members.filter(({ tags }) => tags.has(TAG)).length;
  });
}

describe("FaultTagLimiter", () => {
  it("lets every agent of a small pool report at once", () => {
    const size = MAX_AGENTS_PER_FAULT_TAG;
    assert.deepEqual(countReports(size, size, 2), [size, size]);
  });

  it("lets about a hundred agents report a fault that all of them have [slow]", () => {
    const count = countReports(1_000, 1_000, 8).at(-1) ?? 0;
    assert.ok(count >= MAX_AGENTS_PER_FAULT_TAG && count < 150, `${count} agents report`);
  });

  it("lets each of a few faulty agents among 5,000 report by its seventh attempt", () => {
    assert.equal(countReports(5_000, 10, 7).at(-1), 10);
  });
});
