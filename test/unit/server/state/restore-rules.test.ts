import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, it } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { WORKLOAD_TABLES, type WorkloadTable } from "../../../../src/model/workload/index.ts";
import {
  isIndexDiscarded,
  recordRestore,
} from "../../../../src/server/state/restore/discarded-indexes.ts";
import { OBJECT_RULES } from "../../../../src/server/state/restore/rules.ts";
import { StoreHarness } from "./harness.ts";
import { restoreRandomState } from "./random-restores.ts";

const SEEDS = Array.from({ length: 100 }, (_, at) => at + 1);

/** Digests of the released results for these seeds, by log version. */
const RELEASED_RESULTS = new Map([
  [4, "dbb04f7a43fbee7d"],
  [5, "f8d534c49dcc94d6"],
  [8, "70f29eb9a4e1b44d"],
  [9, "0035576f8a39097d"],
  [10, "ab18e10eebd1f385"],
]);

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

describe("the rules of a restore", () => {
  for (const [version, digest] of RELEASED_RESULTS)
    it(`give the released result at log version ${version} [slow]`, () => {
      const results = SEEDS.map((seed) => [...restoreRandomState(seed, version).restored]);
      const hash = createHash("sha256").update(JSON.stringify(results, sortKeys));
      assert.equal(hash.digest("hex").slice(0, 16), digest);
    });

  it("take every table and field from its declared source [slow]", () => {
    for (const seed of SEEDS) {
      const states = restoreRandomState(seed, 5);
      const violations = WORKLOAD_TABLES.flatMap((table) => listViolations(states, table));
      assert.deepEqual(violations, [], `seed ${seed}`);
    }
  });
});

/** Lists the parts of a restored table that differ from their declared source. */
function listViolations(states: ReturnType<typeof restoreRandomState>, table: WorkloadTable) {
  const getRows = (state: keyof typeof states) => states[state].get(table)?.value ?? [];
  const rule = OBJECT_RULES[table];
  if (rule === "backup")
    return isDeepStrictEqual(getRows("restored"), getRows("backup")) ? [] : [table];
  if (typeof rule === "string" || rule.fields === "unchanged") return [];
  const fields = Object.entries<"backup" | "current" | "merged">(rule.fields);
  return getRows("restored").flatMap((row) => {
    const findRow = (state: "backup" | "current") => getRows(state).find(({ id }) => id === row.id);
    // A slot volume that is newer than the backup keeps its whole row.
    if (Reflect.get(row, "spec") === Reflect.get(findRow("current") ?? {}, "spec")) return [];
    const changed = fields.filter(([field, source]) => {
      const origin = source === "merged" ? row : (findRow(source) ?? row);
      return !isDeepStrictEqual(Reflect.get(row, field), Reflect.get(origin, field));
    });
    return changed.map(([field]) => `${table} ${row.id} ${field}`);
  });
}

describe("a watcher's index after a restore", () => {
  it("is discarded only if it comes from the state that the restore replaced", () => {
    const { tables } = new StoreHarness().store;
    recordRestore(tables, 10, 20);
    const listDiscarded = (index: number) =>
      [4, 5, 6, 10, 11, 19, 20].filter((one) =>
        isIndexDiscarded(tables, one, { index, value: "" }),
      );
    assert.deepEqual(listDiscarded(5), [6, 10, 11, 19]);
    assert.deepEqual(listDiscarded(19), [11]);
  });
});
