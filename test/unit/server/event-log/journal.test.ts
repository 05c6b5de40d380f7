import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import type { Happening, JournalRequest } from "../../../../src/model/index.ts";
import { Journal } from "../../../../src/server/event-log/index.ts";

const ALL: JournalRequest = { journal: "", after: 0, limit: 100, kinds: [], key: undefined, values: false, waitMs: 0 };
const everything = (): boolean => true;

function written(key: string, index: number, value = "v"): Happening {
  return { kind: "key", key: utf8ToByteString(key), change: "set", index, value: utf8ToByteString(value), before: undefined };
}
function journalOf(...happened: readonly Happening[]): Journal {
  const journal = new Journal({ id: "j", server: "n", wall: () => 7 });
  for (const what of happened) journal.note(what);
  return journal;
}

describe("Journal", () => {
  it("keeps a rare event however many keys are written after it, and says that some of those are gone", () => {
    const journal = journalOf({ kind: "leader", term: 2, leader: "a" });
    for (let index = 1; index <= 5_000; index++) journal.note(written("k", index));

    assert.deepEqual(journal.read({ ...ALL, kinds: ["leader"] }, everything).events, [{ id: 1, at: 7, what: { kind: "leader", term: 2, leader: "a" } }]);
    const late = journal.read({ ...ALL, after: 3, limit: 2 }, everything);
    assert.deepEqual([late.hasGap, late.last, late.events.map(({ id }) => id)], [true, 5_001, [5_000, 5_001]]);
    assert.equal(journal.read({ ...ALL, after: 4_000 }, everything).hasGap, false);
  });

  it("keeps no more bytes of values than its limit", () => {
    const journal = journalOf(...[1, 2, 3].map((index) => written("k", index, "x".repeat(7 * 1024 * 1024))));
    assert.deepEqual(
      journal.read(ALL, everything).events.map(({ id }) => id),
      [2, 3],
    );
  });

  it("gives the history of one key with its values, the deletion of all around it included", () => {
    const prefix = utf8ToByteString("a/");
    const gone: Happening = { kind: "key", key: prefix, change: "delete-tree", index: 3, value: undefined, before: undefined };
    const journal = journalOf(written("a/b", 1, "one"), written("a/bc", 2), gone);
    const events = journal.read({ ...ALL, key: utf8ToByteString("a/b"), values: true }, everything).events;
    assert.deepEqual(
      events.map(({ what }) => what.kind === "key" && [what.index, what.value]),
      [
        [1, "one"],
        [3, undefined],
      ],
    );
    assert.ok(journal.read({ ...ALL, key: prefix }, everything).events.every(({ what }) => what.kind === "key" && what.value === undefined));
  });

  it("shows nothing that its reader may not see, and tells numbers of another start apart", () => {
    const journal = journalOf(written("secret", 1), written("open", 2));
    const page = journal.read({ ...ALL, journal: "old", after: 9 }, (what) => what.kind === "key" && what.key !== "secret");
    assert.deepEqual([page.hasGap, page.events.map(({ id }) => id)], [true, [2]]);
  });

  it("wakes who waits once, at the next event", () => {
    const journal = journalOf();
    let woken = 0;
    journal.onNext(() => {
      woken += 1;
    });
    journal.onNext(() => assert.fail("it no longer waits"))[Symbol.dispose]();
    journal.note(written("k", 1));
    journal.note(written("k", 2));
    assert.equal(woken, 1);
  });
});

describe("Journal limits", () => {
  it("reports a gap to a follower that began while the journal was empty", () => {
    const journal = journalOf(...Array.from({ length: 4_001 }, (_, index) => written("k", index)));
    assert.equal(journal.read({ ...ALL, journal: "j" }, everything).hasGap, true);
    assert.equal(journal.read(ALL, everything).hasGap, false);
  });

  it("counts keys and messages towards the byte limit", () => {
    const large = "x".repeat(7 * 1024 * 1024);
    const deployment: Happening = { kind: "deployment", service: "web", change: "created", message: large };
    for (const what of [written(large, 1), deployment]) assert.equal(journalOf(what, what, what).read(ALL, everything).events.length, 2);
  });
});
