import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  REFUSAL_GRACE_MS,
  REFUSAL_PROBE_INTERVAL_MS,
} from "../../../../../src/agent/network/ingress/limits.ts";
import { RefusalDetector } from "../../../../../src/agent/network/ingress/refusal-detector.ts";
import type { ProxyBackend } from "../../../../../src/agent/network/proxy/index.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

const OPEN_PORT = 80;
const buildBackend = (taskId: string, port = 81): ProxyBackend => ({
  taskId,
  port,
  host: "",
  isLocal: false,
});

/** Suspects an upstream. The result advances time with the given tasks, and returns the report. */
function start() {
  const clock = new ManualClock();
  const detector = new RefusalDetector(clock, async (_clock, { port }) => port !== OPEN_PORT);
  let current: readonly ProxyBackend[] = [];
  detector.suspect("web:81", () => current);
  return async (backends: readonly ProxyBackend[], ms = REFUSAL_PROBE_INTERVAL_MS) => {
    current = backends;
    for (let elapsed = 0; elapsed < ms; elapsed += REFUSAL_PROBE_INTERVAL_MS) {
      clock.advanceTo(clock.now() + REFUSAL_PROBE_INTERVAL_MS);
      await setImmediate();
    }
    return detector.refusing;
  };
}

describe("an upstream that refuses connections", () => {
  const task = buildBackend("a");
  const remedies = {
    "one task accepts": [task, buildBackend("b", OPEN_PORT)],
    "a task accepts on its previous port": [{ ...task, fallback: buildBackend("a", OPEN_PORT) }],
    "it has no tasks": [],
  };
  for (const [condition, backends] of Object.entries(remedies))
    it(`is reported after the grace period, until ${condition}`, async () => {
      const run = start();
      assert.deepEqual(await run([task], REFUSAL_GRACE_MS), []);
      assert.deepEqual(await run([task]), ["web:81"]);
      assert.deepEqual(await run(backends), []);
    });

  it("is not reported while an update starts one task after another", async () => {
    const run = start();
    for (const id of ["b", "c", "d"])
      assert.deepEqual(await run([task, buildBackend(id)], REFUSAL_GRACE_MS), []);
  });
});
