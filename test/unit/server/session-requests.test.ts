import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { type MethodRequest, SAFE_TO_REPEAT } from "../../../src/model/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import {
  createSession,
  destroySession,
  renewSession,
} from "../../../src/server/endpoints/session.ts";
import type { SessionTimers } from "../../../src/server/leader/session-ttl.ts";
import { CATCH_UP_POLL_MS } from "../../../src/server/limits.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { OTHER, SESSION, StoreHarness, session } from "./state/harness.ts";

/** Returns a leader that has registered `n1`, and draws each random ID twice. */
function createLeader(overrides: object = {}) {
  const [bench, clock] = [new StoreHarness(), new ManualClock()];
  const metric = { observe: () => undefined };
  const members = [
    { name: "Joined", status: "alive" },
    { name: "down", status: "failed" },
  ];
  let draws = 0;
  const context = {
    state: bench.store,
    access: { getSessionSuffix: () => "" },
    settings: { sessionTtlMinMs: 10_000 },
    logVersions: { hasMinimum: true },
    leadership: { isLeader: true },
    platform: {
      clock,
      random: { bytes: (count: number) => new Uint8Array(count).fill(draws++ >> 1) },
    },
    members: { pooled: true, members: () => members },
    metrics: { sessionApply: metric, sessionRenew: metric },
    quota: { reserve: () => 0, release: () => undefined },
    raft: { propose: async (command: Uint8Array) => bench.store.apply(++bench.index, command) },
    ...overrides,
  } as unknown as ServerContext;
  bench.node();
  clock.advanceTo(1000);

  /** Returns how long a creation waited, and the new session's behavior or the error. */
  async function create(fields: object, onWait?: () => void): Promise<string> {
    const request = {
      session: session(fields),
      options: { token: "" },
    } as unknown as MethodRequest<"Session.Create">;
    const outcome = createSession(context, SAFE_TO_REPEAT, request).then(
      (id) => bench.store.sessions.get(id).value?.behavior,
      (error: Error) => error.message,
    );
    for (let waitedMs = 0; waitedMs < 6000; waitedMs += CATCH_UP_POLL_MS) {
      const result = await Promise.race([outcome, setImmediate()]);
      if (result !== undefined) return `${waitedMs} ms: ${result}`;
      onWait?.();
      clock.advanceTo(clock.now() + CATCH_UP_POLL_MS);
    }
    return "still waiting";
  }
  return { bench, context, create };
}

const byId = (id: string) => ({ id, options: {} }) as MethodRequest<"Session.Renew">;

describe("a request to create a session", () => {
  it("ties the session to a task only if that task's token has sent it", async () => {
    const { bench, context } = createLeader();
    for (const [token, taskId] of [
      ["kvorum-task.t1.signature", "t1"],
      ["other", undefined],
    ]) {
      const id = await createSession(context, SAFE_TO_REPEAT, {
        session: session(),
        options: { token },
      } as never);
      assert.equal(bench.store.sessions.get(id).value?.taskId, taskId);
    }
  });

  it("gets a new ID for each valid TTL and behavior", async () => {
    const { bench, create } = createLeader();
    for (const ttl of ["", "0s", "10s", "24h"])
      assert.equal(await create({ ttl }), "0 ms: release");
    assert.equal(await create({ behavior: "" }), "0 ms: release");
    assert.equal(await create({ behavior: "delete" }), "0 ms: delete");
    assert.equal(bench.store.sessions.list().value.length, 6);
  });

  it("is rejected with Consul's message for an invalid field", async () => {
    const { create } = createLeader();
    assert.match(await create({ node: "" }), /Must provide Node/);
    assert.match(await create({ behavior: "keep" }), /Invalid Behavior/);
    assert.match(await create({ ttl: "soon" }), /TTL 'soon' invalid/);
    for (const ttl of ["9999ms", "24h1ms"]) assert.match(await create({ ttl }), /must be between/);
  });

  it("waits for an unregistered node only while the leader may still register it", async () => {
    for (const [node, overrides, waitMs] of [
      ["joined", {}, 5000],
      ["down", {}, 2000],
      ["joined", { leadership: { isLeader: false } }, 0],
      ["other", { members: { pooled: false, members: () => [] } }, 0],
    ] as const)
      assert.equal(
        await createLeader(overrides).create({ node }),
        `${waitMs} ms: Missing node registration`,
      );
  });

  it("waits until the node's gossip check exists and passes", async () => {
    const { bench, create } = createLeader();
    const statuses = ["critical", "passing"];
    const register = (): void => bench.check("serfHealth", { status: statuses.shift() ?? "" });
    assert.equal(
      await create({ nodeChecks: ["serfHealth"] }, register),
      `${2 * CATCH_UP_POLL_MS} ms: release`,
    );
  });
});

describe("a request to destroy a session", () => {
  it("reaches the log only with a well-formed ID", async () => {
    const { bench, context } = createLeader();
    bench.session();
    await assert.rejects(destroySession(context, SAFE_TO_REPEAT, byId("")), /Must provide ID/);
    await assert.rejects(destroySession(context, SAFE_TO_REPEAT, byId("x")), /36 characters/);
    await destroySession(context, SAFE_TO_REPEAT, byId(SESSION));
    assert.deepEqual([bench.store.sessions.list().value, bench.index], [[], 3]);
  });
});

describe("a request to renew a session", () => {
  for (const [title, id, hasLease, expiries, expected] of [
    ["relies on the lease", SESSION, true, 0, "wait,reset"],
    ["confirms leadership without a lease", SESSION, false, 0, "wait,confirm,reset"],
    ["starts over if the session expires meanwhile", OTHER, false, 1, "wait,confirm,wait,confirm"],
  ] as const)
    it(title, async () => {
      const steps: string[] = [];
      const raft = { holdsLease: () => hasLease, readBarrier: () => steps.push("confirm") };
      let checks = 0;
      const timers = {
        waitForPendingDestroy: () => steps.push("wait"),
        isEnding: () => checks++ < expiries,
        reset: () => steps.push("reset"),
      };
      const { bench, context } = createLeader({ raft });
      bench.session();
      await renewSession(context, timers as unknown as SessionTimers, byId(id));
      assert.equal(steps.join(), expected);
    });
});
