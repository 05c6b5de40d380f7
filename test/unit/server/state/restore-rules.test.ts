import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, it } from "node:test";
import { OBJECT_RULES } from "../../../../src/server/state/restore/rules.ts";
import { restoreRandomState } from "./random-restores.ts";

const SEEDS = Array.from({ length: 100 }, (_, at) => at + 1);

/** Digests of the results of version 0.3.4 for these seeds, by log version. */
const RELEASED_RESULTS = new Map([
  [4, "dbb04f7a43fbee7d"],
  [5, "f8d534c49dcc94d6"],
]);

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

describe("the rules of a restore", () => {
  for (const [version, digest] of RELEASED_RESULTS)
    it(`give the released result at log version ${version}`, () => {
      const results = SEEDS.map((seed) => [...restoreRandomState(seed, version).restored]);
      const hash = createHash("sha256").update(JSON.stringify(results, sortKeys));
      assert.equal(hash.digest("hex").slice(0, 16), digest);
    });

  it("take every table and field from its declared source", () => {
    for (const seed of SEEDS) {
      const states = restoreRandomState(seed, 5);
      for (const [table, { value: rows }] of states.restored) {
        const rule = OBJECT_RULES[table];
        if (rule === "backup")
          assert.deepEqual(rows, states.backup.get(table)?.value, `seed ${seed}: ${table}`);
        if (typeof rule === "string" || rule.fields === "unchanged") continue;
        const findRow = (source: "backup" | "current", id: string) =>
          states[source].get(table)?.value.find((row) => row.id === id);
        // A slot volume that is newer than the backup keeps its whole row.
        const isNewer = (row: { id: string }) =>
          Reflect.get(row, "spec") === Reflect.get(findRow("current", row.id) ?? {}, "spec");
        for (const row of rows.filter((one) => !isNewer(one)))
          for (const [field, source] of Object.entries(rule.fields)) {
            const origin = source === "merged" ? undefined : findRow(source, row.id);
            if (origin === undefined) continue;
            const context = `seed ${seed}: ${table} ${row.id} ${field}`;
            assert.deepEqual(Reflect.get(row, field), Reflect.get(origin, field), context);
          }
      }
    }
  });
});
