import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type GatedRequest, RequestGate } from "../../../../src/daemon/migration/cutover/gate.ts";
import { HOLD_GRACE_MS } from "../../../../src/daemon/migration/cutover/limits.ts";
import { raceWithAbortSignal } from "../../../../src/lib/util/async/abort.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

function setUp() {
  const clock = new ManualClock();
  const gate = new RequestGate(clock, "consul");
  const run = (request: Partial<GatedRequest<string>> = {}): Promise<string> =>
    gate.run({
      kind: "write",
      signal: new AbortController().signal,
      send: async (store) => store,
      ...request,
    });
  return { clock, gate, run };
}

describe("the request gate", () => {
  it("holds a lookup only until the agent has first asked for the record", async () => {
    const { gate, run } = setUp();
    const lookup = run({ kind: "lookup" });
    gate.close("kvorum", "a hold", 1_000);
    assert.equal(await lookup, "kvorum");
  });

  it("holds and then fails a write when the lease has expired", async () => {
    const { clock, gate, run } = setUp();
    gate.open("consul", 100);
    clock.advanceTo(100);
    const write = run();
    clock.advanceTo(100 + HOLD_GRACE_MS);
    await assert.rejects(write, { code: "unavailable" });
  });

  it("repeats a blocked read in the store that becomes active", async () => {
    const { gate, run } = setUp();
    gate.open("consul", 100);
    const never = new Promise<string>(() => undefined);
    const read = run({
      kind: "read",
      send: async (store, signal) =>
        store === "consul" ? raceWithAbortSignal(never, signal) : store,
    });
    gate.close("consul", "a hold", 1_000);
    gate.open("kvorum", 100);
    assert.equal(await read, "kvorum");
  });

  it("lets an admitted write finish its RPCs during a hold", async () => {
    const { gate, run } = setUp();
    gate.open("kvorum", 100);
    const send = (): Promise<string> => {
      gate.close("kvorum", "a hold", 1_000);
      return run({ isNested: true });
    };
    assert.equal(await run({ send }), "kvorum");
    assert.equal(gate.hasPendingWrites, false);
  });

  it("drops a held write whose caller has left", async () => {
    const caller = new AbortController();
    const write = setUp().run({ signal: caller.signal });
    caller.abort();
    await assert.rejects(write, { name: "CancelledError" });
  });
});
