import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type ByteString, utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { type KvEntry, KvLists, writeKvEntry } from "../../../src/model/index.ts";
import { numbers } from "../../support/numbers.ts";

const ROUNDS = 300;

describe("lists of keys as JSON", () => {
  it("are what their entries are one by one, whatever changed since the same list was asked for", () => {
    const below = numbers(7);
    const lists = new KvLists(1 << 20);
    let entries: readonly KvEntry[] = [];
    for (let round = 1; round <= ROUNDS; round++) {
      entries = changed(entries, round, below);
      // as they come from another server: equal, and not the same objects
      const asked = round % 5 === 0 ? entries.map((entry) => ({ ...entry })) : entries;
      assert.equal(lists.write("a/", asked).toString(), `[${entries.map((entry) => writeKvEntry(entry)).join(",")}]`);
    }
  });

  it("are the same bytes as long as nothing has changed and there is room for them", () => {
    const entries = Array.from({ length: 10 }, (_, at) => entryOf(`k${at}`, "v".repeat(100), 7));
    const roomy = new KvLists(100_000);
    assert.equal(roomy.write("k", entries), roomy.write("k", [...entries]));
    const narrow = new KvLists(12_000);
    const first = narrow.write("k", entries);
    narrow.write("l", entries);
    assert.notEqual(narrow.write("k", entries), first);
    assert.deepEqual(narrow.write("k", entries), first);
  });
});

function changed(entries: readonly KvEntry[], index: number, below: (limit: number) => number): readonly KvEntry[] {
  const rows = new Map(entries.map((entry) => [entry.key as string, entry]));
  for (let changes = below(4); changes > 0; changes--) {
    const key = `a/${below(60)}${below(9) === 0 ? "<é>" : ""}`;
    if (below(3) === 0) rows.delete(utf8ToByteString(key));
    else {
      const entry = entryOf(key, String.fromCharCode(...Array.from({ length: below(8) }, () => below(256))), index * 10 ** below(12));
      rows.set(entry.key, {
        ...entry,
        flags: below(4) === 0 ? 18446744073709551615n : 0n,
        session: below(4) === 0 ? "d9e0f1a2-1111-2222-3333-444455556666" : "",
      });
    }
  }
  return [...rows.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function entryOf(key: string, value: string, index: number): KvEntry {
  return { key: utf8ToByteString(key), value: value as ByteString, flags: 0n, lockIndex: index % 3, session: "", createIndex: 5, modifyIndex: index };
}
