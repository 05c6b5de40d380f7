import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIN_LIGHT_ROW_BYTES, MIN_ROW_BYTES } from "../../../../src/server/state/limits.ts";
import { PageScan } from "../../../../src/server/state/page-scan.ts";
import type {
  AclFilteredKeyRange,
  KvReader,
} from "../../../../src/server/state/tables/kv-reader.ts";
import { key, StoreHarness } from "./harness.ts";

const PREFIX = key("p/");
const VALUE_BYTES = 200;

function createReader(): KvReader {
  const bench = new StoreHarness();
  for (const name of ["/a", "o", "p/a", "p/b/1", "p/b/2", "p/c", "p/cc", "q"])
    bench.set(name, "x".repeat(VALUE_BYTES));
  return bench.store.kv;
}

function range(after = "", limit = 0, hidden = ""): AclFilteredKeyRange {
  return { after: key(after), limit, isVisible: (name) => name !== hidden };
}

describe("a range of keys", () => {
  for (const [title, selection, keys, directories] of [
    ["stays within its prefix", range("a"), "p/a,p/b/1,p/b/2,p/c,p/cc", "p/a,p/b/,p/c,p/cc"],
    ["starts after a key and ends at its limit", range("p/a", 2), "p/b/1,p/b/2", "p/b/,p/c"],
    ["does not repeat a directory", range("p/b/", 1), "p/b/1", "p/c"],
    ["does not count hidden keys", range("", 1, "p/a"), "p/b/1", "p/b/"],
  ] as const)
    it(title, () => {
      const kv = createReader();
      const lists = ["", "/"].map((separator) =>
        kv.keys(PREFIX, key(separator), undefined, selection).value.join(),
      );
      assert.deepEqual(lists, [keys, directories]);
    });

  it("can start after the prefix itself, or with a separator", () => {
    const kv = createReader();
    assert.deepEqual(kv.keys(key("p/c"), key(""), undefined, range("p/c")).value, ["p/cc"]);
    assert.deepEqual(kv.keys(key(""), key("/")).value, ["/", "o", "p/", "q"]);
  });
});

describe("a page of keys", () => {
  type Read = (kv: KvReader, scan: PageScan) => { readonly value: readonly unknown[] };
  const KEY_BYTES = MIN_LIGHT_ROW_BYTES + "p/a".length;
  const READS: readonly (readonly [string, number, number, Read])[] = [
    [
      "entries",
      KEY_BYTES + VALUE_BYTES,
      5,
      (kv, scan) => kv.list(PREFIX, undefined, undefined, scan),
    ],
    [
      "a range",
      KEY_BYTES + VALUE_BYTES,
      5,
      (kv, scan) => kv.list(PREFIX, undefined, range(), scan),
    ],
    ["names", KEY_BYTES, 5, (kv, scan) => kv.keys(PREFIX, key(""), undefined, undefined, scan)],
    [
      "directories",
      MIN_ROW_BYTES / 4 + 3,
      4,
      (kv, scan) => kv.keys(PREFIX, key("/"), undefined, undefined, scan),
    ],
  ];

  for (const [title, firstRowBytes, total, read] of READS)
    it(`of ${title} ends when its budget is spent, and a probe returns all or nothing`, () => {
      const kv = createReader();
      const count = (scan: PageScan): unknown[] => [read(kv, scan).value.length, scan.next];
      for (const budget of [1, firstRowBytes])
        assert.deepEqual(count(PageScan.page("", budget)), [1, "p/b/1"]);
      assert.equal(count(PageScan.page("", firstRowBytes + 1))[0], 2);
      assert.deepEqual(count(PageScan.page("p/c")), [2, undefined]);
      assert.deepEqual(count(PageScan.probe((total - 0.5) * firstRowBytes)), [total, undefined]);
      const [length, next] = count(PageScan.probe(firstRowBytes));
      assert.deepEqual([length, typeof next], [0, "string"]);
    });

  it("measures no entry for a probe if the list is clearly small or clearly large", () => {
    for (const budget of [MIN_LIGHT_ROW_BYTES, 1e6]) {
      const scan = PageScan.probe(budget);
      createReader().list(PREFIX, undefined, undefined, scan);
      assert.equal(scan.remainingBytes, budget);
    }
  });
});
