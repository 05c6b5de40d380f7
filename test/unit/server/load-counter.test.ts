import assert from "node:assert/strict";
import { it } from "node:test";
import { CallCounter, MAX_COUNTED_NAMES } from "../../../src/server/load/counter.ts";

it("a call counter stays bounded, and keeps a busy name among many rare ones", () => {
  const counter = new CallCounter();
  for (let call = 0; call < 20_000; call++)
    counter.add(call % 100 === 0 ? "busy" : `rare-${call}`, true);
  assert.ok(counter.list().length <= MAX_COUNTED_NAMES);
  assert.deepEqual(new Map(counter.list()).get("busy"), { reads: 200, writes: 0 });
});
