import assert from "node:assert/strict";
import { Socket } from "node:net";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ProxiedConnectionTracker } from "../../../../../../src/workloads/agent/network/proxy/connection-tracker.ts";
import {
  LOST_TASK_CHECK_INTERVAL_MS,
  LOST_TASK_PROBE_TIMEOUT_MS,
} from "../../../../../../src/workloads/agent/network/proxy/limits.ts";
import { LostTaskDetector } from "../../../../../../src/workloads/agent/network/proxy/lost-task-detector.ts";
import { ManualClock } from "../../../../../support/manual-clock.ts";

const backend = { taskId: "a", host: "task.test", port: 80, isLocal: false };

const failWith = (code: string) => (probe: Socket) =>
  probe.destroy(Object.assign(new Error(code), { code }));

/** Reports whether a request is aborted after one probe, which `answer` may complete. */
async function isAborted(isRouted: boolean, answer?: (probe: Socket) => void): Promise<boolean> {
  const clock = new ManualClock();
  const probes: Socket[] = [];
  const detector = new LostTaskDetector(clock, () => {
    const probe = new Socket();
    probes.push(probe);
    return probe;
  });
  const socket = new Socket();
  detector.add({ socket, backend, getBalancer: () => ({ backends: isRouted ? [backend] : [] }) });
  clock.advanceTo(clock.now() + LOST_TASK_CHECK_INTERVAL_MS);
  for (const probe of probes) answer?.(probe);
  await setImmediate();
  clock.advanceTo(clock.now() + LOST_TASK_PROBE_TIMEOUT_MS);
  detector[Symbol.dispose]();
  return socket.destroyed;
}

describe("the lost task detector", () => {
  it("aborts a request if its task is removed and unreachable", async () => {
    assert.equal(await isAborted(false), true);
    assert.equal(await isAborted(false, failWith("EHOSTUNREACH")), true);
  });

  it("keeps a request if its draining task accepts or refuses connections", async () => {
    assert.equal(await isAborted(false, (probe) => probe.emit("connect")), false);
    assert.equal(await isAborted(false, failWith("ECONNREFUSED")), false);
  });

  it("probes a reachable task at doubling intervals", async () => {
    const clock = new ManualClock();
    let probes = 0;
    using detector = new LostTaskDetector(clock, () => {
      probes++;
      return failWith("ECONNREFUSED")(new Socket());
    });
    detector.add({ socket: new Socket(), backend, getBalancer: () => ({ backends: [] }) });
    for (let check = 0; check < 100; check++) {
      clock.advanceTo(clock.now() + LOST_TASK_CHECK_INTERVAL_MS);
      await setImmediate();
    }
    assert.equal(probes, 7);
  });

  it("resets the open connections of a published port, and forgets the closed ones", () => {
    const clock = new ManualClock();
    using detector = new LostTaskDetector(clock, () => new Socket());
    const tracker = new ProxiedConnectionTracker(detector);
    const reset: string[] = [];
    for (const name of ["open", "closed"]) {
      const relay = {
        ends: { from: backend, to: backend },
        isClosed: false,
        isBusy: false,
        join: async () => true,
        reset: () => reset.push(name),
      };
      tracker.watch(relay, backend, { backends: [] });
      if (name === "closed") tracker.remove(relay);
    }
    clock.advanceTo(clock.now() + LOST_TASK_CHECK_INTERVAL_MS);
    clock.advanceTo(clock.now() + LOST_TASK_PROBE_TIMEOUT_MS);
    assert.deepEqual(reset, ["open"]);
  });

  it("keeps a request while its task is in the routing table", async () => {
    assert.equal(await isAborted(true), false);
  });
});
