import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { IdTable } from "../../../../src/lib/util/collections/id-table.ts";

describe("IdTable", () => {
  it("behaves like a map while it grows and while old entries outlive many new ones", () => {
    const [table, model] = [new IdTable<number>(), new Map<number, number>()];
    let seed = 1;
    const random = (below: number) => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % below;
    };
    for (let step = 1; step < 20_000; step++) {
      const id = 2 ** 40 + random(1 + (step >> 4));
      assert.equal(table.get(id), model.get(id));
      if (random(2) === 0) assert.equal(table.delete(id), model.delete(id));
      else for (const each of [table, model]) each.set(id, step);
      assert.equal(table.size, model.size);
    }
    assert.deepEqual(
      table.entries(),
      [...model].sort(([a], [b]) => a - b),
    );
    table.clear();
    assert.deepEqual([table.size, table.values()], [0, []]);
  });
});
