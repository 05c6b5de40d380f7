import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type ByteString, utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { type KvEntry, KvListCache, writeKvEntry, writeKvPage } from "../../../src/model/index.ts";
import { createSeededRandom } from "../../support/numbers.ts";

const ROUNDS = 300;

describe("KvListCache", () => {
  it("matches entry-by-entry encoding after random changes", () => {
    const below = createSeededRandom(7);
    const lists = new KvListCache(1 << 20);
    let entries: readonly KvEntry[] = [];
    for (let round = 1; round <= ROUNDS; round++) {
      entries = applyRandomChanges(entries, round, below);
      // Simulates entries from another server, which are equal but not identical.
      const requested = round % 5 === 0 ? entries.map((entry) => ({ ...entry })) : entries;
      assert.equal(
        lists.write("a/", requested).toString(),
        `[${entries.map((entry) => writeKvEntry(entry)).join(",")}]`,
      );
    }
  });

  it("reuses the buffer while the list is unchanged and fits in the cache", () => {
    const entries = Array.from({ length: 10 }, (_, at) =>
      createEntry(`k${at}`, "v".repeat(100), 7),
    );
    const largeCache = new KvListCache(100_000);
    assert.equal(largeCache.write("k", entries), largeCache.write("k", [...entries]));
    const smallCache = new KvListCache(12_000);
    const first = smallCache.write("k", entries);
    smallCache.write("l", entries);
    assert.notEqual(smallCache.write("k", entries), first);
    assert.deepEqual(smallCache.write("k", entries), first);
  });
});

describe("writeKvPage", () => {
  it("matches entry-by-entry encoding for every byte of a key and many sizes of a value", () => {
    const entries = Array.from({ length: 512 }, (_, at) => ({
      ...createEntry("", "".padEnd(at, "\xff\0a\x80"), at),
      key: `k${String.fromCharCode(at % 256)}` as ByteString,
    }));
    // The large page makes the writer replace its buffer.
    for (const page of [entries, [createEntry("k", "v".repeat(2 ** 20), 1)], entries]) {
      const expected = page.map((entry) => `,${writeKvEntry(entry)}`).join("");
      assert.ok(writeKvPage(page).equals(Buffer.from(expected)));
    }
  });
});

function applyRandomChanges(
  entries: readonly KvEntry[],
  index: number,
  below: (limit: number) => number,
): readonly KvEntry[] {
  const rows = new Map(entries.map((entry) => [entry.key as string, entry]));
  for (let changes = below(4); changes > 0; changes--) {
    const key = `a/${below(60)}${below(9) === 0 ? "<é>" : ""}`;
    if (below(3) === 0) rows.delete(utf8ToByteString(key));
    else {
      const entry = createEntry(
        key,
        String.fromCharCode(...Array.from({ length: below(8) }, () => below(256))),
        index * 10 ** below(12),
      );
      rows.set(entry.key, {
        ...entry,
        flags: below(4) === 0 ? 18446744073709551615n : 0n,
        session: below(4) === 0 ? "d9e0f1a2-1111-2222-3333-444455556666" : "",
      });
    }
  }
  return [...rows.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function createEntry(key: string, value: string, index: number): KvEntry {
  return {
    key: utf8ToByteString(key),
    value: value as ByteString,
    flags: 0n,
    lockIndex: index % 3,
    session: "",
    createIndex: 5,
    modifyIndex: index,
  };
}
