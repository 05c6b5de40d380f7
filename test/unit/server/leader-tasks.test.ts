import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { JobSupervisor } from "../../../src/lib/platform/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { type LeaderTask, LeaderTaskRunner } from "../../../src/server/leader/tasks.ts";
import { ManualClock } from "../../support/manual-clock.ts";

/**
 * Runs one leader task and records its starts and stops. The task's cleanup blocks until the test
 * completes it.
 */
function createServer() {
  const clock = new ManualClock();
  const events: string[] = [];
  const cleanups: (() => void)[] = [];
  const status = { role: "follower", term: 0 };
  let notify = (): void => undefined;
  const ignore = (): void => undefined;
  const context = {
    platform: { clock, jobs: new JobSupervisor(clock) },
    logger: { info: ignore, warn: ignore, error: ignore },
    metrics: { isLeader: { set: ignore }, barrier: { observe: ignore } },
    raft: {
      status: () => status,
      readBarrier: async () => undefined,
      onLeadership: (listener: () => void) => {
        notify = listener;
        return { [Symbol.dispose]: ignore };
      },
    },
  } as unknown as ServerContext;
  const duty: LeaderTask = {
    name: "slow",
    start(scope) {
      const { term } = status;
      events.push(`start ${term}`);
      scope.defer(() => void events.push(`stop ${term}`));
      scope.defer(() => new Promise((resolve) => cleanups.push(resolve)));
    },
  };
  const duties = new LeaderTaskRunner(context, [duty]);
  const become = async (role: "leader" | "follower"): Promise<void> => {
    status.role = role;
    if (role === "leader") status.term += 1;
    notify();
    await setImmediate();
  };
  const finishCleanup = async (): Promise<void> => {
    cleanups.shift()?.();
    await setImmediate();
  };
  return { clock, events, duties, become, finishCleanup };
}

describe("leader tasks", () => {
  for (const roles of [
    ["leader"],
    ["follower", "leader"],
    ["follower", "leader", "follower", "leader"],
  ] as const) {
    it(`restart only after the first term's cleanup, for the role sequence ${roles.join(", ")}`, async () => {
      const { events, become, finishCleanup } = createServer();
      await become("leader");
      for (const role of roles) await become(role);
      await finishCleanup();
      const lastTerm = 1 + roles.filter((role) => role === "leader").length;
      assert.deepEqual(events, ["start 1", "stop 1", `start ${lastTerm}`]);
    });
  }

  it("finish disposing only after the cleanup of a previous term has completed", async () => {
    const { events, duties, become, finishCleanup } = createServer();
    await become("leader");
    await become("follower");
    const disposed = duties[Symbol.asyncDispose]().then(() => events.push("disposed"));
    await setImmediate();
    await finishCleanup();
    await disposed;
    assert.deepEqual(events, ["start 1", "stop 1", "disposed"]);
  });
});
