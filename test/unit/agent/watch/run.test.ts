import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { decodeWatches, runWatch, WatchStateMachine } from "../../../../src/agent/watch/index.ts";
import { waitForAbort } from "../../../../src/lib/util/async/abort.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";

/** Runs a watch whose answers, pauses and handler the test controls. It starts with `first`. */
async function startWatch(t: TestContext, type = "services") {
  const [definition] = decodeWatches([{ type, args: ["true"] }]);
  assert.ok(definition);
  const { plan } = definition;
  const stop = new AbortController();
  let answer: (name: string) => void;
  let index = 0;
  const pauses = new Map<number, () => void>();
  const watch = {
    runs: [] as string[],
    isBroken: false,
    queryCount: 0,
    listPauses: () => [...pauses.keys()],
    /** Answers the current query with one service, or fails it for an empty name. */
    async answer(name: string): Promise<void> {
      answer(name);
      await setImmediate();
    },
    async endPause(ms: number): Promise<void> {
      (pauses.get(ms) ?? assert.fail(`No pause of ${ms} ms among ${watch.listPauses()}`))();
      await setImmediate();
    },
  };
  const ended = runWatch(
    new WatchStateMachine({ plan, digest: String, seen: undefined, fireAtStart: true }),
    plan.question,
    {
      async ask() {
        watch.queryCount += 1;
        const name = await new Promise<string>((resolve) => (answer = resolve));
        if (name === "") throw new KvorumError("unavailable", "no agent");
        return {
          index: String(++index),
          value: type === "event" ? [{ ID: name }] : { [name]: [] },
        };
      },
      async handle({ value }) {
        watch.runs.push(
          ...(Array.isArray(value) ? value.map(({ ID }) => ID) : Object.keys(Object(value))),
        );
        return watch.isBroken ? "rejected" : "handled";
      },
      async pause(ms, signal) {
        await Promise.race([
          new Promise<void>((resolve) => pauses.set(ms, resolve)),
          waitForAbort(signal),
        ]);
        pauses.delete(ms);
      },
      remember: async () => undefined,
      failed: () => undefined,
    },
    stop.signal,
  );
  t.after(async () => {
    stop.abort();
    answer("");
    await ended;
  });
  await watch.answer("first");
  return watch;
}

describe("a watch whose handler fails", () => {
  it("doubles its pause up to 15 s, and keeps one query open", async (t) => {
    const watch = await startWatch(t);
    watch.isBroken = true;
    await watch.answer("second");
    for (const seconds of [1, 2, 4, 8, 15, 15, 15]) await watch.endPause(seconds * 1_000);
    watch.isBroken = false;
    await watch.endPause(15_000);

    assert.deepEqual(watch.runs, ["first", ...Array(9).fill("second")]);
    assert.deepEqual([watch.listPauses(), watch.queryCount], [[], 3]);
    watch.isBroken = true;
    await watch.answer("third");
    assert.deepEqual(watch.listPauses(), [1_000]);
  });

  it("does not retry the failed handler of an event watch", async (t) => {
    const watch = await startWatch(t, "event");
    watch.isBroken = true;
    await watch.answer("second");
    await watch.answer("second");
    await watch.answer("third");

    assert.deepEqual([watch.runs, watch.listPauses()], [["first", "second", "third"], []]);
  });

  it("delivers another result at once, even the one that it had delivered before", async (t) => {
    const watch = await startWatch(t);
    watch.isBroken = true;
    await watch.answer("second");
    watch.isBroken = false;
    await watch.answer("first");

    assert.deepEqual([watch.runs, watch.listPauses()], [["first", "second", "first"], []]);
  });

  it("keeps its backoff if the index moves without a change, or the query fails", async (t) => {
    const watch = await startWatch(t);
    watch.isBroken = true;
    await watch.answer("second");
    await watch.answer("second");
    await watch.answer("");
    assert.deepEqual(watch.runs, ["first", "second"]);

    watch.isBroken = false;
    await watch.endPause(1_000);
    await watch.endPause(5_000);
    await watch.answer("second");
    assert.deepEqual([watch.runs, watch.listPauses()], [["first", "second", "second"], []]);
  });
});
