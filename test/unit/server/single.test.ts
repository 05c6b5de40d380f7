import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { sleep, until } from "../../support/until.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

const key = utf8ToByteString;

describe("a single server", () => {
  let cluster: TestCluster;
  let node: RunningServer;

  before(async () => {
    cluster = await TestCluster.start(1);
    node = cluster.leader;
    await until(
      "the server is in the catalog",
      async () =>
        (await node.backend.call("Health.Node", { node: "s1", options: READ })).value.length > 0,
      60_000,
      5,
    );
  });
  after(() => cluster[Symbol.asyncDispose]());

  const put = async (name: string, value: string): Promise<unknown> =>
    node.backend.call("KV.Apply", {
      write: { verb: "set", key: key(name), value: Buffer.from(value), flags: 0n },
      options: WRITE,
    });
  const get = async (name: string, options = {}, onCancel?: (cancel: () => void) => void) =>
    node.backend.call("KV.Get", { key: key(name), options: { ...READ, ...options } }, onCancel);
  const session = async (changes = {}): Promise<string> =>
    node.backend.call("Session.Create", {
      session: {
        id: "",
        name: "",
        node: "s1",
        lockDelayNs: 0,
        behavior: "release",
        ttl: "",
        nodeChecks: [],
        serviceChecks: undefined,
        ...changes,
      },
      options: WRITE,
    });
  const lock = async (name: string, id: string): Promise<unknown> =>
    node.backend.call("KV.Apply", {
      write: { verb: "lock", key: key(name), value: Buffer.from("x"), flags: 0n, session: id },
      options: WRITE,
    });

  it("clears lock delays when a snapshot restore brings back the lock holder", async () => {
    const holder = await session({ lockDelayNs: 30_000_000_000 });
    assert.equal(await lock("restored lock", holder), true);
    const backup: Uint8Array[] = [];
    for await (const chunk of (await node.backend.saveSnapshot({ options: READ })).chunks)
      backup.push(chunk);
    await node.backend.call("Session.Destroy", { id: holder, options: WRITE });

    await node.backend.restoreSnapshot({ options: WRITE, body: Readable.from(backup) });

    assert.equal(await lock("restored lock", holder), true);
  });

  it("delays a lock that a snapshot restore takes from its holder", async () => {
    const waiter = await session({});
    const backup: Uint8Array[] = [];
    for await (const chunk of (await node.backend.saveSnapshot({ options: READ })).chunks)
      backup.push(chunk);
    assert.equal(await lock("lost lock", await session({ lockDelayNs: 30_000_000_000 })), true);

    await node.backend.restoreSnapshot({ options: WRITE, body: Readable.from(backup) });

    assert.equal(await lock("lost lock", waiter), false);
    assert.equal(await lock("free lock", waiter), true);
    await node.backend.restoreSnapshot({ options: WRITE, body: Readable.from(backup) });
    assert.equal(await lock("lost lock", waiter), false, "a second restore keeps the delay");
  });

  it("answers a watcher at once if a restore discarded its index between two queries", async () => {
    await put("rewound", "good");
    const backup = await buffer((await node.backend.saveSnapshot({ options: READ })).chunks);
    await put("rewound", "bad");
    await put("added", "bad");
    const [changed, added] = [await get("rewound"), await get("added")];
    await node.backend.restoreSnapshot({ options: WRITE, body: Readable.from([backup]) });
    await put("unrelated", "raises the index of missing keys");

    const watchUntilWrite = async (name: string, minIndex: number) => {
      const watch = get(name, { minIndex, consistency: "stale" });
      await put(name, "later");
      return (await watch).value?.value;
    };
    assert.equal(await watchUntilWrite("added", added.meta.index), undefined);
    const { value, meta } = await get("rewound", { minIndex: changed.meta.index });
    assert.equal(value?.value, "good");
    assert.equal(await watchUntilWrite("rewound", meta.index), "later");
  });

  it("reads its own writes in every consistency mode", async () => {
    assert.equal(await put("a", "1"), true);

    for (const consistency of ["default", "consistent", "stale"] as const) {
      const { value, meta } = await get("a", { consistency });
      assert.equal(value?.value, "1");
      const position = { index: value?.modifyIndex, epoch: cluster.leader.state.epoch };
      assert.deepEqual(meta, { ...position, lastContactMs: 0, knownLeader: true });
    }
  });

  it("streams journal events and traces a log entry", async () => {
    const requested = {
      journal: "",
      limit: 10,
      kinds: ["key"],
      key: key("news"),
      values: true,
      options: WRITE,
    } as const;
    const { last } = await node.backend.call("Journal.Read", { ...requested, after: 0, waitMs: 0 });
    const pendingRead = node.backend.call("Journal.Read", {
      ...requested,
      after: last,
      waitMs: 10_000,
    });
    const trace = node.backend.call("Operator.RaftTrace", { waitMs: 10_000, options: WRITE });
    await put("other", "0");
    await put("news", "1");

    const [event] = (await pendingRead).events;
    assert.deepEqual(
      event?.what.kind === "key" && [event.what.key, event.what.change, event.what.value],
      ["news", "set", "1"],
    );
    const { committedMs = -1, appliedMs = -1, followers = [] } = (await trace) ?? {};
    assert.ok(0 <= committedMs && committedMs <= appliedMs);
    assert.deepEqual(followers, []);
  });

  it("wakes a blocking query when its key changes, and not for another key", async () => {
    await put("watched", "1");
    const { meta } = await get("watched");
    let completed = false;
    const waiting = get("watched", { minIndex: meta.index, maxWaitMs: 10_000 }).then((response) => {
      completed = true;
      return response;
    });

    await put("other", "1");
    await put("other", "2");
    assert.equal(completed, false);
    await put("watched", "2");

    const response = await waiting;
    assert.equal(response.value?.value, "2");
    assert.ok(response.meta.index > meta.index);
  });

  it("returns a blocking query at its deadline with an unchanged index", async () => {
    await put("quiet", "1");
    const { meta } = await get("quiet");
    const began = performance.now();

    const response = await get("quiet", { minIndex: meta.index, maxWaitMs: 160 });

    const tookMs = performance.now() - began;
    assert.equal(response.meta.index, meta.index);
    // Check only the lower bound, because timers on a busy machine can be arbitrarily late.
    assert.ok(tookMs >= 159, `${tookMs} ms`);
  });

  it("releases a blocking query when its client cancels", async () => {
    await put("left", "1");
    const { meta } = await get("left");
    let cancel: (() => void) | undefined;
    const waiting = get("left", { minIndex: meta.index, maxWaitMs: 60_000 }, (run) => {
      cancel = run;
    });
    const rejected = assert.rejects(waiting, { code: "unavailable" });
    await until("the query can be cancelled", () => cancel !== undefined);

    cancel?.();

    await rejected;
  });

  it("keeps ten thousand blocking queries waiting and wakes them all with one write [slow]", async () => {
    await put("herd", "1");
    const { meta } = await get("herd");
    const waiting = Array.from({ length: 10_000 }, () =>
      get("herd", { minIndex: meta.index, maxWaitMs: 60_000 }),
    );
    let completed = 0;
    for (const one of waiting) void one.then(() => completed++);
    await put("elsewhere", "1"); // once this write returns, all earlier queries have been evaluated
    assert.equal(completed, 0);

    await put("herd", "2");
    const responses = await Promise.all(waiting);

    assert.ok(responses.every((response) => response.value?.value === "2"));
  });

  it("registers itself in the catalog like a Consul server", async () => {
    const { value: nodes } = await node.backend.call("Catalog.Nodes", {
      nodeMeta: {},
      near: "",
      options: READ,
    });
    const { value: services } = await node.backend.call("Catalog.ServiceNodes", {
      service: "consul",
      connect: false,
      tags: [],
      nodeMeta: {},
      near: "",
      options: READ,
    });

    assert.deepEqual(
      nodes.map((entry) => [entry.node, entry.address, entry.meta, entry.taggedAddresses]),
      [
        [
          "s1",
          "127.0.0.1",
          { "consul-network-segment": "" },
          { lan: "127.0.0.1", lan_ipv4: "127.0.0.1", wan: "127.0.0.1", wan_ipv4: "127.0.0.1" },
        ],
      ],
    );
    assert.deepEqual(services[0]?.service.meta, {
      non_voter: "false",
      raft_version: "3",
      serf_protocol_current: "2",
      serf_protocol_max: "5",
      serf_protocol_min: "1",
      version: "1.8.7",
    });
  });

  it("rejects an unknown datacenter, an invalid TTL and an invalid behavior with Consul's messages", async () => {
    await assert.rejects(get("a", { datacenter: "nowhere" }), {
      code: "unknown-datacenter",
      message: "No path to datacenter",
    });
    await assert.rejects(session({ ttl: "50ms" }), {
      message: "Invalid Session TTL '50000000', must be between [200ms=24h0m0s]",
    });
    await assert.rejects(session({ ttl: "abc" }), {
      message: `Session TTL 'abc' invalid: time: invalid duration "abc"`,
    });
    await assert.rejects(session({ behavior: "explode" }), {
      message: "Invalid Behavior setting 'explode'",
    });
  });

  it("keeps a renewed session alive, then expires it and releases its lock [slow]", async () => {
    const ttlMs = 1_000;
    const id = await session({ ttl: `${ttlMs}ms` });
    assert.equal(await lock("ttl", id), true);
    // Keep renewing for longer than the session would last without renewal. The session can expire
    // early only if the machine stalls for a whole TTL.
    let began = performance.now();
    for (const end = began + 2.2 * ttlMs; performance.now() < end; ) {
      await sleep(ttlMs / 5);
      const requested = performance.now();
      if ((await node.backend.call("Session.Renew", { id, options: WRITE })) !== undefined)
        began = requested;
      else assert.ok(performance.now() - began >= ttlMs, "the session expired despite renewals");
    }

    await until(
      "the session has expired",
      async () =>
        (await node.backend.call("Session.Get", { id, options: READ })).value === undefined,
    );

    const tookMs = performance.now() - began;
    assert.ok(tookMs >= ttlMs, `${tookMs} ms`);
    assert.equal((await get("ttl")).value?.session, "");
    assert.equal(await node.backend.call("Session.Renew", { id, options: WRITE }), undefined);
  });

  it("extends sessions after a server stall and expires those that are not renewed [slow]", async () => {
    const [renewed, dead] = [await session({ ttl: "300ms" }), await session({ ttl: "300ms" })];
    for (const end = performance.now() + 1_500; performance.now() < end; ); // block the event loop
    await sleep(100);
    assert.notEqual(
      await node.backend.call("Session.Renew", { id: renewed, options: WRITE }),
      undefined,
    );
    await until(
      "the unrenewed session has expired",
      async () =>
        (await node.backend.call("Session.Get", { id: dead, options: READ })).value === undefined,
    );
  });

  it("expires a lock holder on time while other sessions are continuously destroyed", async () => {
    const dead = await session({ ttl: "300ms" });
    assert.equal(await lock("leader", dead), true);

    await until("the unrenewed session has expired", async () => {
      const other = await session({ lockDelayNs: 1_000_000 });
      await lock(`job ${other}`, other);
      await node.backend.call("Session.Destroy", { id: other, options: WRITE });
      return (
        (await node.backend.call("Session.Get", { id: dead, options: READ })).value === undefined
      );
    });

    assert.equal((await get("leader")).value?.session, "");
  });

  it("grants a contended lock to one session and writes no log entries for the losing sessions", async () => {
    const sessions = await Promise.all(Array.from({ length: 8 }, () => session()));

    let round = 0;
    // Retry, because the server occasionally writes entries of its own.
    await until("a round appends exactly one entry", async () => {
      const before = node.raft.status().lastLogIndex;
      const name = `raced-${round++}`;
      const locked = await Promise.all(sessions.map((id) => lock(name, id)));
      assert.deepEqual(locked, [true, ...Array<boolean>(7).fill(false)]);
      return node.raft.status().lastLogIndex === before + 1;
    });
  });

  it("notifies lock waiters of a release before responding to the holder", async () => {
    const holder = await session();
    await lock("turns", holder);
    const { meta } = await get("turns");
    const order: string[] = [];
    const waiting = get("turns", { minIndex: meta.index, maxWaitMs: 10_000 }).then(() =>
      order.push("waiter"),
    );
    const unlock = {
      verb: "unlock",
      key: key("turns"),
      value: Buffer.from(""),
      flags: 0n,
      session: holder,
    } as const;

    await node.backend.call("KV.Apply", { write: unlock, options: WRITE });
    order.push("holder");
    await waiting;

    assert.deepEqual(order, ["waiter", "holder"]);
  });

  it("enforces lock-delay after a session is destroyed, including in transactions", async () => {
    const first = await session({ lockDelayNs: 60_000_000_000 });
    const second = await session();
    assert.equal(await lock("delayed", first), true);
    await node.backend.call("Session.Destroy", { id: first, options: WRITE });

    assert.equal(await lock("delayed", second), false);
    const op = {
      kind: "kv",
      op: {
        verb: "lock",
        key: key("delayed"),
        value: Buffer.from("x"),
        flags: 0n,
        session: second,
      },
    } as const;
    const rejected = await node.backend.call("Txn.Apply", { ops: [op], options: WRITE });
    assert.deepEqual(rejected, {
      results: [],
      errors: [{ opIndex: 0, what: `failed to lock key "delayed" due to lock delay` }],
    });
    assert.equal(await put("delayed", "a plain write passes"), true);

    const third = await session({ lockDelayNs: 100_000_000 });
    assert.equal(await lock("delayed a little", third), true);
    await node.backend.call("Session.Destroy", { id: third, options: WRITE });
    await until("the lock delay has ended", () => lock("delayed a little", second));
  });

  it("enforces lock-delay on attempts that arrive while the session's end commits", async () => {
    const holder = await session({ lockDelayNs: 60_000_000_000 });
    const rival = await session();
    for (const name of ["raced", "raced in txn"]) assert.equal(await lock(name, holder), true);
    const entry = { key: key("raced in txn"), value: Buffer.from("x"), flags: 0n };
    const op = { kind: "kv", op: { verb: "lock", ...entry, session: rival } } as const;

    const [, isLocked, { errors }] = await Promise.all([
      node.backend.call("Session.Destroy", { id: holder, options: WRITE }),
      lock("raced", rival),
      node.backend.call("Txn.Apply", { ops: [op], options: WRITE }),
    ]);

    assert.deepEqual([isLocked, errors.length], [false, 1]);
  });

  it("reports its Raft configuration and rejects removing an unknown peer", async () => {
    const { servers } = await node.backend.call("Operator.RaftConfiguration", { options: READ });
    assert.deepEqual(servers, [
      {
        id: node.id,
        node: "s1",
        address: node.rpcAddress,
        leader: true,
        protocolVersion: "3",
        voter: true,
      },
    ]);

    const remove = async (id: string, address: string) =>
      node.backend.call("Operator.RaftRemovePeer", { id, address, options: WRITE });
    await assert.rejects(remove("", "127.0.0.9:8300"), {
      message: `address "127.0.0.9:8300" was not found in the Raft configuration`,
    });
    await assert.rejects(remove("", ""), {
      message: `id "" was not found in the Raft configuration`,
    });
  });

  it("updates the autopilot configuration with check-and-set", async () => {
    const {
      createIndex: _created,
      modifyIndex,
      ...config
    } = await node.backend.call("Operator.AutopilotGetConfig", { options: READ });
    const set = (cas: number | undefined, minQuorum: number) =>
      node.backend.call("Operator.AutopilotSetConfig", {
        config: { ...config, minQuorum },
        cas,
        options: WRITE,
      });

    assert.equal(await set(modifyIndex - 1, 3), false);
    assert.equal(await set(modifyIndex, 2), true);
    assert.equal(
      (await node.backend.call("Operator.AutopilotGetConfig", { options: READ })).minQuorum,
      2,
    );
  });

  it("reports itself as healthy", async () => {
    const health = await until("autopilot reports a healthy cluster", async () => {
      const response = await node.backend.call("Operator.AutopilotHealth", { options: READ });
      return response.healthy ? response : undefined;
    });

    assert.deepEqual(
      [
        health.failureTolerance,
        health.servers[0]?.name,
        health.servers[0]?.serfStatus,
        health.servers[0]?.leader,
      ],
      [0, "s1", "alive", true],
    );
  });

  it("rejects a malformed session ID with Consul's message", async () => {
    await assert.rejects(
      async () => node.backend.call("Session.Destroy", { id: "not-a-uuid", options: WRITE }),
      {
        message: "failed session lookup: index error: UUID must be 36 characters",
      },
    );
  });

  it("saves a snapshot as an archive", async () => {
    const { chunks, meta } = await node.backend.saveSnapshot({ options: READ });
    const bytes: Uint8Array[] = [];
    for await (const chunk of chunks) bytes.push(chunk);

    assert.ok(meta.index > 0);
    assert.deepEqual([...Buffer.concat(bytes).subarray(0, 2)], [0x1f, 0x8b]);
  });
});
