import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { diffTrees } from "../../../../src/lib/util/collections/cow-diff.ts";
import { CowTree } from "../../../../src/lib/util/collections/cow-tree.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

describe("diffTrees", () => {
  it("yields added, changed and removed keys in order", () => {
    const tree = new CowTree<{ readonly n: number }>();
    const [a, b, c] = [{ n: 1 }, { n: 2 }, { n: 3 }];
    tree.set("a", a);
    tree.set("b", b);
    const before = tree.freeze();
    tree.delete("a");
    tree.set("b", c);
    tree.set("d", a);
    assert.deepEqual(
      [...diffTrees(before, tree.freeze())],
      [
        { key: "a", before: a, after: undefined },
        { key: "b", before: b, after: c },
        { key: "d", before: undefined, after: a },
      ],
    );
    assert.deepEqual([...diffTrees(before, before)], []);
  });

  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it(`agrees with a comparison of all entries, seed=${seed}`, () => {
      const int = createSeededRandom(seed);
      const tree = new CowTree<number>();
      for (let at = 0; at < 3000; at++) tree.set(`k${int(20_000)}`, at);
      for (let round = 0; round < 10; round++) {
        const before = tree.freeze();
        const old = new Map(before.entries());
        for (let at = 0; at < int(200); at++) {
          if (int(3) === 0) tree.delete([...old.keys()][int(old.size)] ?? "");
          else tree.set(`k${int(20_000)}`, -at - round * 1000);
        }
        if (int(3) === 0) tree.deletePrefix(`k${int(9) + 1}`);
        const after = tree.freeze();
        const now = new Map(after.entries());
        const wanted = [...new Set([...old.keys(), ...now.keys()])]
          .sort()
          .filter((key) => old.get(key) !== now.get(key));
        assert.deepEqual(
          [...diffTrees(before, after)],
          wanted.map((key) => ({ key, before: old.get(key), after: now.get(key) })),
        );
      }
    });
  }
});
