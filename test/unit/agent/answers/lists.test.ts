import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { HeldList } from "../../../../src/agent/answers/lists/held-list.ts";
import { SharedQueries } from "../../../../src/agent/answers/lists/shared-queries.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { compareLists } from "../../../../src/lib/util/list-edits.ts";
import { splitRows } from "../../../../src/lib/util/page-stream.ts";
import { DEFAULT_READ_OPTIONS, type ReadOptions } from "../../../../src/model/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

function update(list: HeldList, names: readonly string[]): HeldList {
  const { edits, added } = compareLists(
    list.whole as string[],
    names.map((hash) => ({ hash })),
  );
  return list.edit(
    edits,
    added.map(({ hash }) => hash),
    "v",
  );
}

describe("a held list", () => {
  it("equals the new list after any edits, even if rows have moved", () => {
    for (let seed = 0; seed < 40; seed++) {
      const random = new SimRandom(seed);
      let serial = 0;
      const createNames = (count: number) => Array.from({ length: count }, () => `row${serial++}`);
      let names = createNames(1 + random.int(900));
      let list = HeldList.fromListing("KV.Keys", [...splitRows(names, 1 + random.int(200))]);
      for (let round = 0; round < 8; round++) {
        names = [...names];
        for (let count = random.int(4); count > 0; count--) {
          const scale = random.pick([2, 400]);
          const added = createNames(random.int(scale));
          const removed = names.splice(random.int(names.length + 1), random.int(scale), ...added);
          if (random.int(5) === 0) names.push(...removed);
        }
        list = update(list, names);
        assert.deepEqual([list.whole, list.rows], [names, names.length], `seed ${seed}`);
      }
    }
  });

  it("keeps the pages that a change does not touch", () => {
    const names = Array.from({ length: 2_000 }, (_, at) => `row${at}`);
    const before = HeldList.fromListing("KV.Keys", [...splitRows(names, 200)]);
    const after = update(before, names.toSpliced(700, 1, "new", "newer"));
    assert.equal(after.pages.filter((page) => !before.pages.includes(page)).length, 1);
  });
});

describe("a blocking query that callers share", () => {
  function setUp() {
    const clock = new ManualClock();
    const requests: { options: ReadOptions; end: (outcome: number | Error) => void }[] = [];
    const canceled: number[] = [];
    const queries = new SharedQueries({
      clock,
      defaultWaitMs: 300_000,
      read: ({ request: { options }, onCancel }) =>
        new Promise((resolve, reject) => {
          const end = (index: number | Error) =>
            index instanceof Error
              ? reject(index)
              : resolve({ value: [], meta: { index } as never });
          const number = requests.push({ options, end });
          onCancel?.(() => canceled.push(number));
        }),
    });
    const ask = (changes: Partial<ReadOptions> = {}) => {
      const caller: { outcome?: number | string; cancel: () => void } = { cancel() {} };
      const options = { ...DEFAULT_READ_OPTIONS, minIndex: 5, maxWaitMs: 1_000, ...changes };
      const onCancel = (cancel: () => void) => Object.assign(caller, { cancel });
      queries
        .wait({
          backend: undefined as never,
          method: "Internal.Services",
          request: { options },
          onCancel,
        })
        .then(
          ({ meta }) => Object.assign(caller, { outcome: meta.index }),
          ({ message }) => Object.assign(caller, { outcome: message }),
        );
      return caller;
    };
    const respond = async (outcome: number | Error) => {
      requests.at(-1)?.end(outcome);
      await setImmediate();
    };
    return { clock, requests, canceled, ask, respond };
  }

  it("gives a caller no response to a request that preceded it", async () => {
    const { ask, respond, requests } = setUp();
    const callers = [ask(), ask(), ask()];
    await respond(6);
    await respond(7);
    assert.deepEqual(
      callers.map(({ outcome }) => outcome),
      [6, 7, 7],
    );
    assert.deepEqual(
      requests.map(({ options }) => options.minIndex),
      [5, 0],
    );
  });

  it("lets a later caller wait for the rest of its own time", async () => {
    const { ask, respond, requests, clock } = setUp();
    const first = ask();
    clock.advanceTo(400);
    const second = ask();
    clock.advanceTo(1_000);
    await respond(5);
    assert.deepEqual([first.outcome, second.outcome], [5, undefined]);
    assert.deepEqual([requests[1]?.options.minIndex, requests[1]?.options.maxWaitMs], [5, 400]);
  });

  it("fails only the callers that had asked before the failed request", async () => {
    const { ask, respond } = setUp();
    const callers = [ask(), ask()];
    await respond(new KvorumError("no-leader", "No leader"));
    await respond(6);
    assert.deepEqual(
      callers.map(({ outcome }) => outcome),
      ["No leader", 6],
    );
  });

  it("is canceled with its last caller", () => {
    const { ask, canceled } = setUp();
    const [first, second] = [ask(), ask()];
    first.cancel();
    assert.deepEqual(canceled, []);
    second.cancel();
    assert.deepEqual(canceled, [1]);
  });

  it("is not shared between tokens, modes, filters, datacenters or indexes", () => {
    const { ask, requests } = setUp();
    const variants = [
      {},
      { token: "t" },
      { consistency: "stale" },
      { maxStaleMs: 1 },
      { filter: "f" },
      { datacenter: "d" },
      { minIndex: 4 },
    ] as const;
    for (const variant of [...variants, ...variants]) ask(variant);
    assert.equal(requests.length, variants.length);
  });
});
