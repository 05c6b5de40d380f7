import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { RaftFault } from "../../../../src/cluster/raft/index.ts";
import { SyncFuture } from "../../../../src/lib/util/async/maybe-async.ts";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { ReadOptions } from "../../../../src/model/index.ts";
import { AclEnforcer } from "../../../../src/server/access/access.ts";
import { ACL_DISABLED_SETTINGS } from "../../../../src/server/access/tokens.ts";
import type { ForwardedCall } from "../../../../src/server/forward.ts";
import type { ReadOrigin } from "../../../../src/server/reads/decide.ts";
import { ReadRouter } from "../../../../src/server/reads/reads.ts";
import { StateStore } from "../../../../src/server/state/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { READ } from "../cluster.ts";

const STALE = { ...READ, consistency: "stale" } as const;
const BLOCKING = { minIndex: 5, maxWaitMs: 1_000 };
const NOT_LEADER = new KvorumError("not-leader", "Not the leader");
const FROM_LEADER = { value: undefined, meta: { index: 99 } };

/** Returns a router on a server whose Raft status the test controls. */
function createServer(t: TestContext, role: "leader" | "follower") {
  const clock = new ManualClock();
  const state = new StateStore({ pause: async () => undefined });
  const access = new AclEnforcer({ state, settings: ACL_DISABLED_SETTINGS, wall: () => 0 });
  const status = { appliedIndex: 10, lastLogIndex: 10, catchUpIndex: 0, lastContactMs: 20 };
  const leadership = { isLeader: role === "leader", view: { leader: {} as object | undefined } };
  const raft = {
    fault: undefined as RaftFault | undefined,
    status: () => status,
    get dataAgeMs() {
      return leadership.isLeader ? 0 : status.lastContactMs;
    },
    holdsLease: () => true,
    readBarrier: async () => {},
    waitApplied: async () => {},
    announceCommit: () => {},
  };
  const forwarded: ReadOptions[] = [];
  const call = async (_to: unknown, _method: string, request: { options: ReadOptions }) => {
    forwarded.push(request.options);
    return FROM_LEADER;
  };
  const settings = { initialSnapshot: "" };
  const context = {
    state,
    access,
    raft,
    leadership,
    settings,
    rpc: { self: { datacenter: "dc1" }, call },
    platform: { clock },
    metrics: { query: { add: () => {} }, consistentRead: { observe: () => {} } },
  };
  const change = new SyncFuture<object>();
  const blocking = {
    now: (minIndex: number, read: () => unknown) => (minIndex === 0 ? read() : undefined),
    wait: t.mock.fn(() => change),
    waitMs: ({ maxWaitMs }: ReadOptions) => maxWaitMs,
    getAllowedWaitMs: ({ maxWaitMs }: ReadOptions) => maxWaitMs,
  };
  const forwarder = {
    run: (sent: ForwardedCall<unknown>) => sent.runOnLeader({} as never, () => {}),
  };
  const router = new ReadRouter(context as never, { blocking, forwarder } as never);
  const key = utf8ToByteString("k");
  const get = async (options: Partial<ReadOptions>, origin: ReadOrigin = "local") =>
    router.handleRead("KV.Get", { key, options: { ...READ, ...options } }, undefined, origin);
  return { ...context, clock, status, forwarded, change, blocking, router, get };
}

type Server = ReturnType<typeof createServer>;

describe("a read on a leader that is deposed", () => {
  for (const isConfirmed of [false, true])
    it(`goes to the new leader if its barrier ${isConfirmed ? "has just passed" : "fails"}`, async (t) => {
      const { raft, leadership, blocking, get } = createServer(t, "leader");
      raft.readBarrier = async () => {
        leadership.isLeader = false;
        if (!isConfirmed) throw NOT_LEADER;
      };
      const response = get({ ...BLOCKING, consistency: "consistent" });
      await setImmediate();
      assert.equal(blocking.wait.mock.callCount(), 0);
      assert.equal(await response, FROM_LEADER);
    });

  it("continues on the new leader with the rest of its wait", async (t) => {
    const { leadership, clock, change, forwarded, get } = createServer(t, "leader");
    const response = get(BLOCKING, "agent");
    clock.advanceTo(300);
    leadership.isLeader = false;
    change.fail(NOT_LEADER);
    assert.equal(await response, FROM_LEADER);
    assert.deepEqual([forwarded[0]?.minIndex, forwarded[0]?.maxWaitMs], [5, 700]);
  });

  it("does not block again if it had already woken", async (t) => {
    const { leadership, change, forwarded, get } = createServer(t, "leader");
    const response = get(BLOCKING);
    leadership.isLeader = false;
    change.settle({ index: 3, value: undefined });
    assert.equal(await response, FROM_LEADER);
    assert.equal(forwarded[0]?.minIndex, 0);
  });

  it("returns to its agent at once if no other leader is known", async (t) => {
    const { leadership, change, get } = createServer(t, "leader");
    const response = get(BLOCKING, "agent");
    Object.assign(leadership, { isLeader: false, view: {} });
    change.fail(NOT_LEADER);
    await assert.rejects(response, { code: "unavailable" });
  });
});

describe("a blocking query on a leader", () => {
  it("ends with the leadership, unless it is stale", (t) => {
    const requirements = [{}, STALE, { ...STALE, maxStaleMs: 100 }].map((options) => {
      const { blocking, get } = createServer(t, "leader");
      void get({ ...options, ...BLOCKING });
      const [query] = (blocking.wait.mock.calls[0]?.arguments ?? []) as { requirement?: string }[];
      return query?.requirement;
    });
    assert.deepEqual(requirements, ["leadership", undefined, "contact"]);
  });

  it("is confirmed again if it is consistent, before its result is served", async (t) => {
    const { raft, change, get } = createServer(t, "leader");
    const barrier = t.mock.method(raft, "readBarrier");
    const response = get({ ...BLOCKING, consistency: "consistent" });
    await setImmediate();
    change.settle({ index: 9, value: undefined });
    await response;
    assert.equal(barrier.mock.callCount(), 2);
  });
});

describe("consecutive responses", () => {
  it("are shared only if their values, indexes and filtering are the same", async (t) => {
    const { blocking, get } = createServer(t, "leader");
    const respond = (result: object) => {
      blocking.now = () => result;
      return get({});
    };
    const base = { index: 5, value: { key: "a" } };
    assert.equal(await respond(base), await respond({ ...base }));
    for (const change of [{ value: { key: "b" } }, { index: 6 }, { filteredByAcls: true }])
      assert.notDeepEqual(await respond(base), await respond({ ...base, ...change }));
  });
});

describe("stale reads that never wait", () => {
  const request = { nodeMeta: {}, near: "", options: { ...STALE, maxStaleMs: 100 } };
  const canServe = ({ router }: Server): boolean =>
    router.canServe("Query.Resolve", request.options);
  const faults: Record<string, (server: Server) => unknown> = {
    "replays its log": ({ status }) => Object.assign(status, { appliedIndex: 9 }),
    "catches up after joining": ({ status }) => Object.assign(status, { catchUpIndex: 11 }),
    "is refilled": ({ raft }) => Object.assign(raft, { fault: { kind: "refilling" } }),
    "was replaced": ({ raft }) =>
      Object.assign(raft, { fault: { kind: "replaced", cause: "recovery" } }),
    "awaits its first snapshot": ({ settings }) =>
      Object.assign(settings, { initialSnapshot: "a" }),
    "exceeds max_stale": ({ status }) => Object.assign(status, { lastContactMs: 101 }),
    "has relayed newer data": ({ router }) =>
      router.handleRead("Catalog.Nodes", { ...request, options: READ }, undefined, "local"),
  };

  it("are served by a follower that has caught up", (t) => {
    assert.equal(canServe(createServer(t, "follower")), true);
  });

  for (const [name, apply] of Object.entries(faults))
    it(`are declined by a server that ${name}`, async (t) => {
      const server = createServer(t, "follower");
      await apply(server);
      assert.equal(canServe(server), false);
    });

  it("use the last snapshot without a leader, but never an empty store", (t) => {
    const server = createServer(t, "follower");
    server.leadership.view.leader = undefined;
    server.status.appliedIndex = 0;
    assert.equal(canServe(server), false);
    server.status.appliedIndex = 9;
    assert.equal(canServe(server), true);
    t.mock.method(server.access.tokens, "isUnknown", () => true);
    assert.equal(canServe(server), false);
  });
});

describe("the condition of a server", () => {
  it("counts an index as applied if the state or Raft has reached it", (t) => {
    const { router, state } = createServer(t, "follower");
    const check = () => [10, 11, 12].map((index) => router.condition.hasApplied(index));
    assert.deepEqual(check(), [true, false, false]);
    t.mock.getter(state, "lastIndex", () => 11);
    assert.deepEqual(check(), [true, true, false]);
  });

  it("replays only the log that it had at startup, and only with a leader", (t) => {
    const { router, status, leadership, access } = createServer(t, "follower");
    t.mock.method(access.tokens, "isUnknown", () => true);
    const check = () => [router.condition.isReplaying, router.condition.mayReplayToken("a")];
    Object.assign(status, { appliedIndex: 9, lastLogIndex: 20 });
    leadership.view.leader = undefined;
    assert.deepEqual(check(), [false, true]);
    leadership.view.leader = {};
    assert.deepEqual(check(), [true, true]);
    status.appliedIndex = 10;
    assert.deepEqual(check(), [false, false]);
    status.catchUpIndex = 20;
    assert.deepEqual(check(), [false, false]);
  });

  it("has a backlog of committed entries, except during a long command", (t) => {
    const { router, raft, state } = createServer(t, "leader");
    Object.assign(raft, { hasUnappliedEntries: true });
    assert.equal(router.condition.hasBacklog, true);
    t.mock.getter(state, "isApplying", () => true);
    assert.equal(router.condition.hasBacklog, false);
  });

  it("makes a replaced server refuse instead of forward", async (t) => {
    const { raft, get } = createServer(t, "follower");
    raft.fault = { kind: "replaced", cause: "recovery" };
    await assert.rejects(get({}), /recovered without this server/);
  });
});
