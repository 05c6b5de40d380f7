import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import type { MonotonicMs } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { LOG_VERSION, type Session } from "../../../src/model/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { SessionTimers } from "../../../src/server/leader/session-ttl.ts";
import { MAX_LOCK_DELAYS, MAX_SESSION_DESTROYS_IN_FLIGHT } from "../../../src/server/limits.ts";
import { LockDelayTracker } from "../../../src/server/locks/lock-delays.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { createWarningLog } from "../../support/warning-log.ts";
import { key, OTHER, SESSION, StoreHarness, session } from "./state/harness.ts";
import { PLACED, task } from "./state/swarm-fixture.ts";

/** A clock on which `pausedMs` have passed without any timer firing. */
class PausingClock extends ManualClock {
  pausedMs = 0;

  override now(): MonotonicMs {
    return (super.now() + this.pausedMs) as MonotonicMs;
  }
}

/** Starts a term with one stored session, and a minimum TTL of 1 s. The test settles proposals. */
async function startTerm(ttl = "2s") {
  const [clock, term, bench] = [new PausingClock(), new Scope(), new StoreHarness()];
  const proposals: {
    entry: Uint8Array;
    resolve(value: unknown): void;
    reject(error: Error): void;
  }[] = [];
  const ignore = (): void => undefined;
  const context = {
    platform: { clock },
    state: bench.store,
    settings: { sessionTtlMinMs: 1000 },
    logger: createWarningLog(),
    logVersions: { hasMinimum: true, common: LOG_VERSION },
    metrics: { sessionActive: { set: ignore }, sessionInvalidate: { observe: ignore } },
    quota: { reserve: () => 0, release: ignore },
    raft: {
      propose: (entry: Uint8Array) =>
        new Promise((resolve, reject) => proposals.push({ entry, resolve, reject })),
    },
  } as unknown as ServerContext;
  bench.node();
  bench.session({ ttl });
  const timers = new SessionTimers(context, new DeadlineScheduler(clock));
  const renew = (id = SESSION): void =>
    timers.reset({ ...session({ id, ttl }), createIndex: 1, modifyIndex: 1 });
  renew();
  assert.equal(timers.size, 0, "a follower has no timers");
  timers.start(term);
  await setImmediate();

  /** Returns the number of destroy commands that were proposed by this time. */
  const countAt = (nowMs: number): number => {
    clock.advanceTo(nowMs);
    return proposals.length;
  };
  const failProposals = async (): Promise<void> => {
    for (const { reject } of proposals.splice(0)) reject(new Error("no quorum"));
    await setImmediate();
  };
  return { bench, clock, term, timers, proposals, renew, countAt, failProposals };
}

describe("SessionTimers", () => {
  for (const [ttl, expiryMs] of [
    ["2s", 4000],
    ["100ms", 2000],
  ] as const)
    it(`destroys a session with a TTL of ${ttl} after ${expiryMs} ms`, async () => {
      const { timers, countAt } = await startTerm(ttl);
      assert.deepEqual([countAt(expiryMs - 1), countAt(expiryMs), timers.size], [0, 1, 0]);
    });

  it("has no timer for a session without a TTL", async () => {
    for (const ttl of ["", "0s"]) assert.equal((await startTerm(ttl)).timers.size, 0);
  });

  it("skips sessions that are destroyed or renewed while a term starts its timers", async (t) => {
    const { bench, term, timers, renew } = await startTerm();
    await term[Symbol.asyncDispose]();
    const renewed = OTHER.replace("6", "7");
    for (const id of [OTHER, renewed]) bench.session({ id, ttl: "2s" });
    const reset = t.mock.method(timers, "reset");
    reset.mock.mockImplementationOnce(() => {
      bench.run("session.destroy", { id: OTHER });
      renew(renewed);
    });
    timers.start(new Scope());
    await setImmediate();
    const ids = reset.mock.calls.map((call) => call.arguments[0].id);
    assert.deepEqual(ids.sort(), [SESSION, renewed]);
  });

  it("restarts the TTL at a renewal", async () => {
    const { renew, countAt } = await startTerm();
    countAt(3000);
    renew();
    assert.deepEqual([6999, 7000].map(countAt), [0, 1]);
  });

  it("extends a TTL by a pause of the leader, but at most by its own length", async () => {
    for (const [pausedMs, expiryMs] of [
      [1000, 5500],
      [60_000, 8000],
    ] as const) {
      const { clock, countAt } = await startTerm();
      clock.pausedMs = pausedMs;
      assert.deepEqual([expiryMs - 1, expiryMs].map(countAt), [0, 1]);
    }
  });

  it("lets a caller wait for a destroy command in flight", async () => {
    const { timers, proposals, countAt } = await startTerm();
    countAt(4000);
    const ended = timers.waitForPendingDestroy(SESSION);
    assert.equal(await Promise.race([ended, setImmediate("pending")]), "pending");
    proposals[0]?.resolve(undefined);
    await ended;
    assert.deepEqual([timers.isEnding(SESSION), countAt(20_000)], [false, 1]);
  });

  it("retries a failed destroy five times, with doubling delays that pauses do not extend", async () => {
    const { clock, timers, countAt, failProposals } = await startTerm();
    countAt(4000);
    for (const seconds of [14, 34, 74, 154, 314]) {
      await failProposals();
      clock.pausedMs += 1000;
      assert.deepEqual([seconds * 1000 - 1, seconds * 1000].map(countAt), [0, 1]);
    }
    await failProposals();
    assert.equal(timers.size, 0);
  });

  it("does not retry for a session that was renewed meanwhile", async () => {
    const { renew, countAt, failProposals } = await startTerm("10s");
    countAt(20_000);
    renew();
    await failProposals();
    assert.deepEqual([39_999, 40_000].map(countAt), [0, 1]);
  });

  it("bounds the destroys in flight, and spares a waiting session that is renewed", async () => {
    const { renew, countAt, failProposals } = await startTerm();
    for (let at = 0; at < MAX_SESSION_DESTROYS_IN_FLIGHT; at++) renew(`s${at}`);
    countAt(1);
    renew("last");
    assert.equal(countAt(4001), MAX_SESSION_DESTROYS_IN_FLIGHT);
    renew("last");
    await failProposals();
    assert.equal(countAt(4001), 1);
  });

  it("drops its timers, waiting sessions and retries when the term ends", async () => {
    const { term, timers, renew, countAt, failProposals } = await startTerm();
    for (let at = 0; at < MAX_SESSION_DESTROYS_IN_FLIGHT; at++) renew(`s${at}`);
    countAt(4000);
    renew("live");
    await term[Symbol.asyncDispose]();
    await failProposals();
    assert.deepEqual([timers.size, countAt(60_000)], [0, 0]);
  });
});

describe("LockDelayTracker", () => {
  it("delays each key until its latest delay ends, or it has a holder again", () => {
    const clock = new ManualClock();
    const delays = new LockDelayTracker(clock);
    const listDelayed = (): string =>
      [..."abcd"].filter((name) => delays.isDelayed(key(name))).join("");
    delays.hold(key("d"), 30e6);
    for (const name of "ab") delays.hold(key(name), 10e6);
    delays.hold(key("b"), 20e6);
    clock.advanceTo(9);
    assert.equal(listDelayed(), "abd");
    clock.advanceTo(10);
    assert.equal(listDelayed(), "bd");
    assert.deepEqual(delays.list(), [
      { key: "d", delayNs: 20e6 },
      { key: "b", delayNs: 10e6 },
    ]);
    delays.hold(key("d"), 1e6);
    assert.equal(delays.getRemainingMs(key("d")), 20);
  });

  it("drops the delay that ends first when it is full [slow]", () => {
    const delays = new LockDelayTracker(new ManualClock());
    for (let at = 1; at <= MAX_LOCK_DELAYS + 1; at++) delays.hold(key(`${at}`), at * 1e6);
    assert.deepEqual([delays.isDelayed(key("1")), delays.isDelayed(key("2"))], [false, true]);
  });
});

describe("the end of a lock holder's session", () => {
  /** Takes a lock with a lock delay of 3 s, while the task `t` runs. */
  async function holdLock(fields: Partial<Session>) {
    const { bench, timers, proposals, countAt } = await startTerm("");
    const setTaskState = (state: typeof PLACED.status.state) => {
      const changes = [task("t", { status: { ...PLACED.status, state } })];
      bench.run("swarm.write", { changes, whole: true, at: 1 });
      timers.checkTask("t");
    };
    setTaskState("running");
    bench.session({ id: OTHER, ttl: "", lockDelayNs: 3e9, ...fields });
    bench.lock("k", OTHER);
    const renew = () => timers.reset(bench.store.sessions.get(OTHER).value ?? assert.fail());
    renew();
    const commitDestroy = () => {
      bench.store.apply(
        ++bench.index,
        proposals[0]?.entry ?? assert.fail("the session has not ended"),
      );
      bench.store.applied(bench.index);
      return { hasLockDelay: bench.events.some(({ kind }) => kind === "lock-freed") };
    };
    return { setTaskState, renew, countAt, commitDestroy };
  }

  for (const [cause, fields, endMs, hasLockDelay] of [
    ["its TTL expires", { ttl: "2s" }, 4000, true],
    ["its lease expires", { isLease: true }, 3000, false],
    ["its task has ended before the leader tracked it", { taskId: "deleted" }, 0, true],
  ] as const)
    it(`${hasLockDelay ? "starts" : "skips"} the lock delay if ${cause}`, async () => {
      const { countAt, commitDestroy } = await holdLock(fields);
      assert.deepEqual([countAt(endMs - 1), countAt(endMs)], [0, 1]);
      assert.deepEqual(commitDestroy(), { hasLockDelay });
    });

  for (const [cause, state, hasLockDelay] of [
    ["has exited", "complete", false],
    ["has failed but may still run", "failed", true],
  ] as const)
    it(`${hasLockDelay ? "starts" : "skips"} the lock delay if its task ${cause}, despite a late renewal`, async () => {
      const { setTaskState, renew, countAt, commitDestroy } = await holdLock({
        taskId: "t",
        isLease: true,
      });
      setTaskState(state);
      renew();
      assert.equal(countAt(0), 1);
      assert.deepEqual(commitDestroy(), { hasLockDelay });
    });
});
