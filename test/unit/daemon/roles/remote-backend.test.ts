import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import {
  RemoteBackend,
  type RemoteBackendOptions,
} from "../../../../src/daemon/roles/remote-backend.ts";
import { ServerList } from "../../../../src/daemon/roles/server-list.ts";
import { createRealPlatform, streamPages } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { getMorePages } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, READ, startRpc, testNodeId, WRITE } from "../../cluster/rpc/helpers.ts";

/** A random source that always returns 0, so servers are listed in reverse order of insertion. */
const random = { int: () => 0, bytes: (count: number) => new Uint8Array(count) };

describe("ServerList", () => {
  it("keeps the order of known servers, inserts new ones and moves failed ones to the end", () => {
    const list = new ServerList({ random, clock: { now: () => 0 as never } });
    const [a, b, c] = ["a", "b", "c"].map((name) => ({ name, address: `${name}:1` }));
    assert.ok(a !== undefined && b !== undefined && c !== undefined);
    list.update([b, a]);
    assert.equal(list.first?.name, "a");
    list.recordFailure(a);
    assert.equal(list.first?.name, "b");
    list.update([{ ...b, address: "b:2" }, a]);
    assert.equal(list.first?.address, "b:2");
    list.update([a]);
    assert.deepEqual([list.first?.name, list.size], ["a", 1]);
    list.recordFailure(c);
    list.update([]);
    assert.equal(list.first, undefined);
  });

  it("returns to its original order once a failure no longer counts", () => {
    const clock = new ManualClock();
    const list = new ServerList({ random, clock });
    const getOrder = (): string => list.all.map(({ name }) => name).join("");
    list.update(["c", "b", "a"].map((name) => ({ name, address: `${name}:1` })));
    list.recordFailure(list.first ?? assert.fail());
    list.restoreOrder();
    assert.equal(getOrder(), "bca");
    clock.advanceTo(60_000);
    list.restoreOrder();
    assert.equal(getOrder(), "abc");
  });
});

describe("RemoteBackend", () => {
  let scope: Scope;
  let servers: RpcTransport[];
  let list: ServerList;
  let options: RemoteBackendOptions;
  let remote: RemoteBackend;

  beforeEach(async () => {
    scope = new Scope();
    servers = [await startRpc(scope, 1), await startRpc(scope, 2)];
    const platform = {
      ...createRealPlatform(scope, { log: { level: "error", write: () => undefined } }),
      random,
    };
    list = new ServerList(platform);
    const rpc = scope.use(
      await RpcTransport.start({
        platform,
        id: testNodeId(9),
        name: "c",
        datacenter: "dc1",
        bind: "",
        advertise: "",
      }),
    );
    const nobody = (): KvorumError => new KvorumError("internal", "No known Consul servers");
    options = {
      rpc,
      servers: list,
      platform,
      datacenter: "dc1",
      holdMs: 1_000,
      defaultWaitMs: 5_000,
      noServersError: nobody,
    };
    remote = new RemoteBackend(options);
  });
  afterEach(() => scope[Symbol.asyncDispose]());

  /** Adds both servers to the list. The resulting order is `s2`, then `s1`. */
  const addServers = (): void =>
    list.update(servers.map(({ address }, at) => ({ name: `s${at + 1}`, address })));
  const destroy = (): Promise<void> => remote.call("Session.Destroy", { id: "x", options: WRITE });

  it("rejects with the configured error when no server is known", async () => {
    await assert.rejects(destroy(), { message: "No known Consul servers" });
  });

  describe("whose server is a follower", () => {
    let leader: string;
    let nowMs: number;
    /** Returns the number of the server that has served a read. */
    const read = async (changes = {}) =>
      (await remote.call("KV.Get", { key: "k" as never, options: { ...READ, ...changes } })).meta
        .lastContactMs;
    const readUntil = (server: number) =>
      until(
        `s${server} serves the reads`,
        async () => {
          nowMs += 10;
          return (await read()) === server;
        },
        30_000,
        1,
      );

    beforeEach(() => {
      nowMs = 0;
      leader = servers[0]?.address ?? "";
      for (const [at, server] of servers.entries()) {
        const meta = { index: 1, lastContactMs: at + 1, knownLeader: true };
        server.serve(
          createFakeBackend({
            "Status.Leader": async () => leader,
            "KV.Get": async () => ({ value: undefined, meta }),
          }),
        );
      }
      addServers();
      const clock = { ...options.platform.clock, now: () => nowMs as never };
      remote = new RemoteBackend({ ...options, platform: { clock, random } });
    });

    it("calls the leader directly while it is busy, except for stale and blocking reads", async () => {
      assert.equal(await read(), 2);
      await readUntil(1);
      assert.deepEqual([await read({ consistency: "stale" }), await read({ minIndex: 1 })], [2, 2]);
      nowMs += 5_000;
      assert.equal(await read(), 2);
    });

    it("calls the leader directly at three calls a second, but not at one", async () => {
      for (let call = 0; call < 30; call++, nowMs += 1_000) assert.equal(await read(), 2);
      for (let call = 0; call < 30; call++, nowMs += 333) await read();
      assert.equal(await read(), 1);
    });

    it("follows a change of leader", async () => {
      await readUntil(1);
      leader = servers[1]?.address ?? "";
      await readUntil(2);
      assert.equal(list.leader?.name, "s2");
    });

    it("stays with the follower while it cannot reach the leader", async () => {
      await readUntil(1);
      await servers[0]?.[Symbol.asyncDispose]();
      for (let call = 0; call < 50; call++, nowMs += 50) {
        assert.equal(await read(), 2);
        assert.equal(list.leader, undefined);
      }
    });
  });

  it("applies the configured timeout to a call", { timeout: 20_000 }, async () => {
    servers[1]?.serve(createFakeBackend({ "Session.Destroy": () => new Promise(() => {}) }));
    addServers();
    remote = new RemoteBackend({ ...options, timeoutMs: 50 });
    await assert.rejects(destroy(), { code: "timeout" });
  });

  it("fails over to the next server, even for writes, and keeps using that server", async () => {
    const requested: number[] = [];
    servers[0]?.serve(createFakeBackend({ "Session.Destroy": async () => void requested.push(1) }));
    addServers();
    await servers[1]?.[Symbol.asyncDispose]();
    await destroy();
    await destroy();
    assert.deepEqual(requested, [1, 1]);
    assert.equal(list.first?.name, "s1");
  });

  it("sends new calls past a silent server, and lets its pending write finish", async () => {
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    servers[1]?.serve(
      createFakeBackend({
        "Status.Leader": () => resumed.then(() => "silent"),
        "Session.Destroy": () => resumed,
      }),
    );
    servers[0]?.serve(createFakeBackend({ "Status.Leader": async () => "responsive" }));
    addServers();
    const writes: Promise<void>[] = [];
    await until("the client has moved", () => {
      if (list.first?.name === "s1") return true;
      writes.push(destroy());
      return false;
    });
    assert.equal(await remote.call("Status.Leader", { datacenter: "" }), "responsive");
    resume();
    await Promise.all(writes);
  });

  it("repeats a pending read on the next server when its server is silent", async () => {
    servers[1]?.serve(createFakeBackend({ "Status.Leader": () => new Promise(() => undefined) }));
    servers[0]?.serve(createFakeBackend({ "Status.Leader": async () => "responsive" }));
    addServers();
    const reads: Promise<string>[] = [];
    await until("the client has moved", () => {
      if (list.first?.name === "s1") return true;
      reads.push(remote.call("Status.Leader", { datacenter: "" }));
      return false;
    });
    assert.deepEqual(new Set(await Promise.all(reads)), new Set(["responsive"]));
  });

  for (const fault of ["is silent", "closes the connection"])
    it(`repeats a session renewal on the next server when its server ${fault}`, async () => {
      const fail = (): Promise<never> =>
        new Promise(() => {
          if (fault !== "is silent") void servers[1]?.[Symbol.asyncDispose]();
        });
      let renewed = 0;
      servers[1]?.serve(createFakeBackend({ "Status.Leader": fail, "Session.Renew": fail }));
      servers[0]?.serve(
        createFakeBackend({
          "Status.Leader": async () => "responsive",
          "Session.Renew": async () => void renewed++,
        }),
      );
      addServers();
      remote = new RemoteBackend({ ...options, holdMs: 30_000 });
      const renewals: Promise<unknown>[] = [];
      await until("the client has moved", () => {
        if (list.first?.name === "s1") return true;
        renewals.push(remote.call("Session.Renew", { id: "x", options: WRITE }));
        return false;
      });
      await Promise.all(renewals);
      assert.equal(renewed, renewals.length);
    });

  const listAt = (index: number) => ({
    value: [],
    meta: { index, lastContactMs: 0, knownLeader: true },
  });

  it("sends each datacenter the highest index that it has returned", async () => {
    const floors: unknown[] = [];
    servers[1]?.serve(
      createFakeBackend({
        "Session.List": async (request) =>
          listAt(10 - floors.push(request.options.minAppliedIndex)),
      }),
    );
    addServers();
    for (const datacenter of ["", "dc2", "dc1", "dc2", ""])
      await remote.call("Session.List", { options: { ...READ, datacenter } });
    assert.deepEqual(floors, [0, 0, 9, 8, 9]);
  });

  it("moves a blocking query to the server that has a leader", { timeout: 30_000 }, async () => {
    servers.push(await startRpc(scope, 3));
    for (const [at, server] of servers.entries()) {
      server.serve(
        createFakeBackend({
          "Status.Leader": async () => (at === 0 ? "leader" : ""),
          "Session.List": async () => (at === 0 ? listAt(6) : new Promise(() => undefined)),
        }),
      );
      await options.rpc.greet(server.address);
    }
    addServers();
    const { meta } = await remote.call("Session.List", {
      options: { ...READ, consistency: "stale", minIndex: 5, maxWaitMs: 60_000 },
    });
    assert.deepEqual([meta.index, list.first?.name], [6, "s1"]);
  });

  it("passes on a wait above the default max_query_time", async () => {
    let receivedMs = 0;
    for (const server of servers)
      server.serve(
        createFakeBackend({
          "Session.List": async (request) => {
            receivedMs = request.options.maxWaitMs;
            return listAt(6);
          },
        }),
      );
    addServers();
    await remote.call("Session.List", { options: { ...READ, minIndex: 5, maxWaitMs: 3_600_000 } });
    assert.ok(receivedMs > 3_000_000, `${receivedMs} ms`);
  });

  it("finishes a large list on a stopping server, and starts the next one elsewhere", async () => {
    for (const [at, server] of servers.entries())
      server.serve(
        createFakeBackend({
          "Status.Leader": async () => "leader",
          "Session.List": async () => ({
            ...listAt(at),
            more: streamPages(
              options.platform.clock,
              Array.from({ length: 20 }, () => []),
            ),
          }),
        }),
      );
    addServers();
    const request = { options: { ...READ, acceptsPages: true } };
    using pages = getMorePages(await remote.call("Session.List", request)) ?? assert.fail();
    const stopped = servers[1]?.drainStreams().then(() => servers[1]?.[Symbol.asyncDispose]());
    assert.equal((await remote.call("Session.List", { options: READ })).meta.index, 0);
    let count = 0;
    while ((await pages.next()) !== undefined) count++;
    assert.equal(count, 20);
    await stopped;
  });

  it("sends a write to the next server when its server is still starting", async () => {
    let destroyed = 0;
    servers[0]?.serve(createFakeBackend({ "Session.Destroy": async () => void destroyed++ }));
    addServers();
    remote = new RemoteBackend({ ...options, holdMs: 30_000 });
    await destroy();
    assert.equal(destroyed, 1);
  });

  it("retries reads but not writes after a lost connection", async () => {
    const break_ = (): Promise<never> =>
      new Promise(() => void servers[1]?.[Symbol.asyncDispose]());
    servers[1]?.serve(createFakeBackend({ "Status.Leader": break_, "Session.Destroy": break_ }));
    servers[0]?.serve(
      createFakeBackend({
        "Status.Leader": async () => "here",
        "Session.Destroy": () => Promise.reject(new KvorumError("internal", "asked twice")),
      }),
    );
    addServers();
    assert.equal(await remote.call("Status.Leader", { datacenter: "" }), "here");
    servers[1] = await startRpc(scope, 3);
    servers[1].serve(createFakeBackend({ "Session.Destroy": break_ }));
    list.update([{ name: "s3", address: servers[1].address }]);
    await assert.rejects(destroy(), {
      code: "leadership-lost",
      message: "rpc error making call: EOF",
    });
  });

  for (const count of [1, 2])
    it(`knows when none of ${count} servers has a leader, and when that ends`, async () => {
      let leader = "";
      const waitForever = () => new Promise<never>(() => undefined);
      servers.length = count;
      servers[0]?.serve(
        createFakeBackend({ "Status.Leader": async () => leader, "Session.Destroy": waitForever }),
      );
      servers[1]?.serve(
        createFakeBackend({ "Status.Leader": waitForever, "Session.Destroy": waitForever }),
      );
      addServers();
      assert.equal(remote.isOutage, false);
      let cancel = (): void => undefined;
      const call = remote.call("Session.Destroy", { id: "x", options: WRITE }, (run) => {
        cancel = run;
      });
      await until("the outage is known", () => remote.isOutage);
      cancel();
      await assert.rejects(call);
      leader = "leader";
      await until("the outage has ended", () => !remote.isOutage);
    });

  it("fails after the retry timeout when no server is reachable", async () => {
    addServers();
    for (const server of servers) await server[Symbol.asyncDispose]();
    await assert.rejects(destroy(), {
      code: "unavailable",
      message: /^rpc error getting client: /,
    });
  });

  it("cancels a blocking query on the server when the client cancels", async () => {
    let held = false;
    let ended = false;
    servers[1]?.serve(
      createFakeBackend({
        "Session.List": (_request, onCancel) =>
          new Promise((_resolve, reject) => {
            onCancel?.(() => {
              ended = true;
              reject(new KvorumError("unavailable", "Call cancelled"));
            });
            held = true;
          }),
      }),
    );
    addServers();
    let cancel = (): void => undefined;
    const waiting = remote.call(
      "Session.List",
      { options: { ...READ, minIndex: 5, maxWaitMs: 60_000 } },
      (run) => {
        cancel = run;
      },
    );
    const gone = assert.rejects(waiting);
    await until("the query is blocking on the server", () => held);
    cancel();
    await gone;
    await until("the server has cancelled the query", () => ended);
    assert.equal(list.first?.name, "s2", "the server is not marked as failed");
  });
});
