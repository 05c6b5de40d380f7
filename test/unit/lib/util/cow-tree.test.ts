import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CowTree, getPrefixRangeEnd } from "../../../../src/lib/util/collections/cow-tree.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { markSlowAfter } from "../../../support/slow.ts";

class Model {
  readonly map = new Map<string, number>();
  keys(prefix = ""): string[] {
    return [...this.map.keys()]
      .filter((key) => key.startsWith(prefix))
      .sort((a, b) => (a < b ? -1 : 1));
  }
  max(prefix: string): number {
    return Math.max(0, ...this.keys(prefix).map((key) => this.map.get(key) ?? 0));
  }
}

const measure = (key: string, value: number): number => key.length + (value % 7);

function assertMatchesModel(tree: CowTree<number>, model: Model): void {
  assert.equal(tree.size, model.map.size);
  const bytes = [...model.map].reduce((sum, [key, value]) => sum + measure(key, value), 0);
  assert.equal(tree.bytes, bytes);
  assert.deepEqual(
    [...tree.entries()].map(([key]) => key),
    model.keys(),
  );
  for (const [key, value] of tree.entries()) assert.equal(model.map.get(key), value);
}

describe("CowTree", () => {
  for (let seed = 1; seed <= 20; seed++) {
    it(`behaves like a sorted map, seed=${seed}${markSlowAfter(3, seed)}`, () => {
      const random = createSeededRandom(seed);
      const tree = new CowTree<number>((weight) => weight, measure);
      const model = new Model();
      const key = (): string =>
        `${random(6)}/${random(seed % 2 === 0 ? 30 : 400)}/${String.fromCharCode(random(256))}`;

      for (let step = 1; step <= 6_000; step++) {
        const k = key();
        const dice = random(100);
        if (dice < (step % 2_000 < 1_200 ? 70 : 20)) {
          assert.equal(tree.set(k, step), model.map.get(k));
          model.map.set(k, step);
        } else if (dice < 98) {
          assert.equal(tree.delete(k), model.map.get(k));
          model.map.delete(k);
        } else if (dice === 98) {
          const prefix = k.slice(0, 1 + random(4));
          const gone = model.keys(prefix);
          for (const each of gone) model.map.delete(each);
          assert.equal(tree.deletePrefix(prefix), gone.length);
        }
        if (step % 1_100 === 0) {
          const upTo = step - random(1_200);
          const frozen = tree.freeze();
          const before = [...frozen.entries()];
          while (!tree.deleteUpToWeight(upTo, 100));
          for (const [each, weight] of model.map) if (weight <= upTo) model.map.delete(each);
          assertMatchesModel(tree, model);
          assert.deepEqual([...frozen.entries()], before);
        }
        if (step % 500 === 0) assertMatchesModel(tree, model);
        if (step % 50 === 0) {
          const prefix = k.slice(0, random(5));
          assert.equal(tree.maxUnder(prefix), model.max(prefix));
          const under = model.keys(prefix).map((each) => [each, model.map.get(each) ?? 0] as const);
          const bytes = under.reduce((sum, [each, value]) => sum + measure(each, value), 0);
          assert.equal(tree.bytesUnder(prefix), bytes);
          assert.deepEqual(
            tree.valuesInRange(prefix, getPrefixRangeEnd(prefix), 70),
            under.slice(0, 70).map(([, value]) => value),
          );
          assert.equal(
            tree.ceiling(k),
            model.keys().find((each) => each >= k),
          );
          assert.equal(
            tree.below(k),
            model.keys().findLast((each) => each < k),
          );
          assert.deepEqual(
            tree.valuesUnder(prefix),
            model.keys(prefix).map((each) => model.map.get(each)),
          );
          assert.deepEqual(
            [...tree.entries(k, `${k}~`)].map(([each]) => each),
            model.keys().filter((each) => each >= k && each < `${k}~`),
          );
        }
      }
      assertMatchesModel(tree, model);
    });

    it(`preserves snapshots and save points across writes, seed=${seed}`, () => {
      const random = createSeededRandom(seed + 1_000);
      const tree = new CowTree<number>((weight) => weight);
      for (let i = 0; i < 500; i++) tree.set(`k${random(1_000)}`, i);
      const then = [...tree.entries()];
      const view = tree.freeze();
      const point = tree.save();

      for (let i = 0; i < 1_500; i++) {
        if (random(3) === 0) tree.set(`k${random(1_000)}`, i);
        else tree.delete(`k${random(1_000)}`);
        if (i % 300 === 0) tree.deletePrefix(`k${random(10)}`);
      }

      assert.deepEqual([...view.entries()], then);
      assert.equal(view.size, then.length);
      tree.rollBack(point);
      assert.deepEqual([...tree.entries()], then);
      assert.equal(tree.maxUnder(""), Math.max(...then.map(([, weight]) => weight)));
      tree.set("new", 9_999);
      assert.deepEqual([...view.entries()], then);
    });
  }

  it("supports sorted inserts followed by deleting every key", () => {
    const tree = new CowTree<number>();
    const keys = Array.from({ length: 20_000 }, (_, i) => String(i).padStart(6, "0"));
    for (const [i, key] of keys.entries()) tree.set(key, i);
    assert.equal(tree.size, 20_000);
    assert.deepEqual(
      [...tree.entries("019998")].map(([, value]) => value),
      [19_998, 19_999],
    );
    for (const key of keys) assert.notEqual(tree.delete(key), undefined);
    assert.equal(tree.size, 0);
    assert.equal(tree.ceiling(""), undefined);
    assert.equal(tree.deletePrefix(""), 0);
  });

  it("computes the upper bound of a prefix, or undefined if there is none", () => {
    assert.equal(getPrefixRangeEnd("a/"), "a0");
    assert.equal(getPrefixRangeEnd("a\xff"), "a\u0100");
    assert.equal(getPrefixRangeEnd("a\uffff"), "b");
    assert.equal(getPrefixRangeEnd("\uffff"), undefined);
    assert.equal(getPrefixRangeEnd(""), undefined);
  });
});

describe("a tree that takes over another tree's save point", () => {
  it("writes without changing the other tree, whatever that tree's edition", () => {
    const original = new CowTree<number>();
    for (let edition = 0; edition < 4; edition++) {
      original.set("a", edition);
      const copy = new CowTree<number>();
      copy.rollBack(original.save());
      copy.set("a", -1);
      assert.equal(original.get("a"), edition);
    }
  });
});
