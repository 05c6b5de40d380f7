import assert from "node:assert/strict";
import { Socket } from "node:net";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  LOST_TASK_CHECK_INTERVAL_MS,
  LOST_TASK_PROBE_TIMEOUT_MS,
} from "../../../../../src/agent/network/ingress/limits.ts";
import { LostTaskDetector } from "../../../../../src/agent/network/ingress/lost-task-detector.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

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

  it("keeps a request while its task is in the routing table", async () => {
    assert.equal(await isAborted(true), false);
  });
});
