import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SortedMemberCache } from "../../../../src/cluster/gossip/members.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

describe("SortedMemberCache", () => {
  it("tracks added, changed and removed members, and reuses the list when nothing changes", () => {
    const next = createSeededRandom(3);
    const members = new Map<string, { readonly name: string; readonly step: number }>();
    const sorted = new SortedMemberCache((member: { readonly name: string }) => ({ ...member }));
    for (let step = 0; step < 3_000; step++) {
      const name = `n${next(30)}`;
      if (next(4) === 0) members.delete(name);
      else members.set(name, { name, step });
      if (next(2) === 0) continue;
      const list = sorted.update([...members.values()]);
      assert.deepEqual(
        list,
        [...members.keys()].sort().map((key) => members.get(key)),
      );
      assert.equal(sorted.update([...members.values()]), list);
    }
  });
});
