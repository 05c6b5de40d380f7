import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { recover, server } from "./sources.ts";

describe("a longer log that would lose an election", () => {
  it("fills a gap in the winning log, but does not replace its end", async () => {
    const longer = server("s1", "a1 b1 c1 d1 e1");
    const { keys, judge } = await recover([longer, server("s2", "a1 b1 x2", 2)]);
    assert.deepEqual([keys, judge(longer)], ["abx", "released"]);
  });
});
