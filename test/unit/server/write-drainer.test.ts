import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { DRAIN_QUIET_MS, DRAIN_TIMEOUT_MS } from "../../../src/server/limits.ts";
import { WriteDrainer } from "../../../src/server/write-drainer.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { ScriptedBackend } from "../api/consul/scripted-backend.ts";
import { WRITE } from "./cluster.ts";

/** Starts to drain while one write is in flight. */
function startDrain() {
  const clock = new ManualClock();
  const drainer = new WriteDrainer(clock);
  const commits: (() => void)[] = [];
  const script = { "Query.Delete": () => new Promise<void>((resolve) => commits.push(resolve)) };
  const backend = drainer.track(new ScriptedBackend(script));
  const write = async () => backend.call("Query.Delete", { id: "a", options: WRITE });
  const running = write();
  const drained = drainer.drain().then(() => true);
  const isDrainedAfter = (ms: number): Promise<boolean> => {
    clock.advanceTo(clock.now() + ms);
    return Promise.race([drained, setImmediate(false)]);
  };
  return { commits, running, write, isDrainedAfter };
}

describe("a stopping server", () => {
  it("finishes running writes, and refuses new ones with an error that allows a retry", async () => {
    const { commits, running, write, isDrainedAfter } = startDrain();
    await assert.rejects(write(), { code: "unavailable" });
    assert.equal(await isDrainedAfter(DRAIN_TIMEOUT_MS / 2), false);
    assert.equal(commits.length, 1);
    commits[0]?.();
    await running;
    assert.equal(await isDrainedAfter(DRAIN_QUIET_MS), true);
  });

  it("stops waiting for a write that does not finish", async () => {
    assert.equal(await startDrain().isDrainedAfter(DRAIN_TIMEOUT_MS), true);
  });
});
