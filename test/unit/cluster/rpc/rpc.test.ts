import assert from "node:assert/strict";
import { connect } from "node:net";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../support/missing.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, READ, startRpc, testNodeId, WRITE } from "./helpers.ts";

describe("RpcTransport", () => {
  let scope: Scope;
  let one: RpcTransport;
  let two: RpcTransport;

  beforeEach(async () => {
    scope = new Scope();
    one = await startRpc(scope, 1);
    two = await startRpc(scope, 2);
  });
  afterEach(() => scope[Symbol.asyncDispose]());

  const toTwo = () => ({ id: testNodeId(2), address: two.address });

  it("refuses a connection whose dial completes after it has closed", async () => {
    const refused = assert.rejects(one.greet(two.address), { code: "unavailable" });
    await one[Symbol.asyncDispose]();
    await refused;
  });

  it("returns the method's result, including bytes and 64-bit integers", async () => {
    const entry = {
      key: utf8ToByteString("ключ"),
      value: utf8ToByteString("\u0000ü"),
      flags: 18446744073709551615n,
      lockIndex: 0,
      session: "",
      createIndex: 4,
      modifyIndex: 2 ** 53 - 1,
    };
    two.serve(
      createFakeBackend({
        "KV.Get": async () => ({
          value: entry,
          meta: { index: 7, lastContactMs: 0, knownLeader: true },
        }),
      }),
    );

    const response = await one.call(toTwo(), "KV.Get", { key: entry.key, options: READ });

    assert.deepEqual(response, {
      value: entry,
      meta: { index: 7, lastContactMs: 0, knownLeader: true },
    });
  });

  it("propagates an error's code and message", async () => {
    two.serve(
      createFakeBackend({
        "Session.Destroy": () => Promise.reject(new KvorumError("conflict", "not today")),
      }),
    );

    await assert.rejects(one.call(toTwo(), "Session.Destroy", { id: "x", options: WRITE }), {
      code: "conflict",
      message: "not today",
    });
  });

  it("reports an unexpected error as `internal` and keeps serving", async () => {
    two.serve(
      createFakeBackend({
        "Session.Destroy": () => Promise.reject(new TypeError("oops")),
        "Status.Leader": async () => "here",
      }),
    );

    await assert.rejects(one.call(toTwo(), "Session.Destroy", { id: "x", options: WRITE }), {
      code: "internal",
    });
    assert.equal(await one.call(toTwo(), "Status.Leader", { datacenter: "" }), "here");
  });

  it("rejects invalid requests and unknown methods before they reach a handler", async () => {
    let requested = 0;
    two.serve(createFakeBackend({ "KV.Apply": async () => ++requested > 0 }));
    const broken = { write: { verb: "set", key: 5 }, options: WRITE } as never;

    await assert.rejects(one.call(toTwo(), "KV.Apply", broken), { code: "bad-request" });
    await assert.rejects(one.call(toTwo(), "No.Such" as never, {} as never, { timeoutMs: 5_000 }), {
      code: "not-found",
    });
    assert.equal(requested, 0);
  });

  it("rejects calls with `no-leader` while the server is starting", async () => {
    await assert.rejects(one.call(toTwo(), "Status.Leader", { datacenter: "" }), {
      code: "no-leader",
    });
  });

  it("cancels a blocking call on the server when the client cancels", async () => {
    let gone = false;
    two.serve(
      createFakeBackend({
        "KV.Get": (_request, onCancel) => new Promise(() => onCancel?.(() => (gone = true))),
      }),
    );
    let cancel = (): void => undefined;

    const call = one.call(
      toTwo(),
      "KV.Get",
      { key: utf8ToByteString("k"), options: READ },
      { onCancel: (run) => (cancel = run) },
    );
    const refused = assert.rejects(call, { code: "unavailable" });
    await until("the call has been sent", () => one.connectedTo(testNodeId(2)));
    cancel();

    await refused;
    await until("the handler is cancelled", () => gone);
  });

  it("fails pending calls with an unknown outcome and cancels their handlers when the connection breaks", async () => {
    let gone = false;
    let began = false;
    two.serve(
      createFakeBackend({
        "KV.Get": (_request, onCancel) => {
          began = true;
          return new Promise(() => onCancel?.(() => (gone = true)));
        },
      }),
    );
    const call = one.call(toTwo(), "KV.Get", { key: utf8ToByteString("k"), options: READ });
    const failed = assert.rejects(call, { code: "leadership-lost", message: "EOF" });
    await until("the call has arrived", () => began);

    await one[Symbol.asyncDispose]();

    await failed;
    await until("the handler is cancelled", () => gone);
  });

  it("rejects with `timeout` when a call times out", async () => {
    two.serve(createFakeBackend({ "Status.Leader": () => new Promise(() => undefined) }));

    await assert.rejects(
      one.call(toTwo(), "Status.Leader", { datacenter: "" }, { timeoutMs: 30 }),
      { code: "timeout" },
    );
  });

  it("delivers a small response while a large one is still in transit [slow]", async () => {
    const value = "x".repeat(20_000_000);
    two.serve(
      createFakeBackend({
        "Status.Peers": async () => [value],
        "Status.Leader": async () => "small",
      }),
    );
    const order: string[] = [];

    const large = one.call(toTwo(), "Status.Peers", { datacenter: "" }).then((peers) => {
      order.push("large");
      return peers;
    });
    await one.call(toTwo(), "Status.Leader", { datacenter: "" }).then(() => order.push("small"));

    assert.equal((await large)[0]?.length, value.length);
    assert.deepEqual(order, ["small", "large"]);
  });

  it("returns a catalog with more than 65,535 names [slow]", async () => {
    const value = Object.fromEntries(Array.from({ length: 65_536 }, (_, at) => [`s${at}`, []]));
    two.serve(
      createFakeBackend({
        "Catalog.Services": async () => ({
          value,
          meta: { index: 7, lastContactMs: 0, knownLeader: true },
        }),
      }),
    );

    const response = await one.call(toTwo(), "Catalog.Services", { nodeMeta: {}, options: READ });

    assert.equal(Object.keys(response.value).length, 65_536);
  });

  it("fails only the affected call with `too-large` when a message cannot be encoded", async () => {
    const beyond = 2n ** 64n;
    two.serve(
      createFakeBackend({
        "Status.Peers": async () => [beyond] as never,
        "Status.Leader": () => new Promise((resolve) => (response = resolve)),
      }),
    );
    let response: ((leader: string) => void) | undefined;
    const other = one.call(toTwo(), "Status.Leader", { datacenter: "" });

    await assert.rejects(one.call(toTwo(), "Status.Peers", { datacenter: "" }), {
      code: "too-large",
    });
    await assert.rejects(one.call(toTwo(), "Status.Peers", { datacenter: beyond } as never), {
      code: "too-large",
    });

    response?.("here");
    assert.equal(await other, "here");
  });

  it("carries Raft messages in both directions on one connection", async () => {
    const received: unknown[] = [];
    one.receive(
      (from, message) => received.push([from, message]),
      () => undefined,
    );
    two.receive(
      (from, message) => {
        received.push([from, message]);
        two.send(from, "", { answer: true });
      },
      () => undefined,
    );

    one.send(testNodeId(2), two.address, { kind: "hello", data: new Uint8Array([1, 2]) });

    await until("both messages are received", () => received.length === 2);
    assert.deepEqual(received, [
      [testNodeId(1), { kind: "hello", data: Buffer.from([1, 2]) }],
      [testNodeId(2), { answer: true }],
    ]);
  });

  it("promptly reports a server as unreachable after a refused or broken connection", async () => {
    const lost: string[] = [];
    one.receive(
      () => undefined,
      (id) => lost.push(id),
    );
    one.send(testNodeId(3), "127.0.0.1:1", { n: 1 });
    await until("the refused connection is reported", () => lost.includes(testNodeId(3)));

    one.send(testNodeId(2), two.address, { n: 1 });
    await until("connected", () => one.connectedTo(testNodeId(2)));
    await two[Symbol.asyncDispose]();

    await until("the broken connection is reported", () => lost.includes(testNodeId(2)));
  });

  it("reconnects to a restarted server", async (t) => {
    // Node 22 does not run `afterEach` for a skipped test.
    t.after(() => scope[Symbol.asyncDispose]());
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    await two[Symbol.asyncDispose]();
    // Use a dedicated address, so that no other test takes the port.
    two = await startRpc(scope, 2, `${await freeLoopback()}.1:0`);
    two.serve(createFakeBackend({ "Status.Leader": async () => "first" }));
    assert.equal(await one.call(toTwo(), "Status.Leader", { datacenter: "" }), "first");
    const { address } = two;
    await two[Symbol.asyncDispose]();
    two = await startRpc(scope, 2, address);
    two.serve(createFakeBackend({ "Status.Leader": async () => "second" }));

    let response = "";
    await until("the server responds again", async () => {
      response = await one
        .call({ id: testNodeId(2), address }, "Status.Leader", { datacenter: "" })
        .catch(() => "");
      return response !== "";
    });

    assert.equal(response, "second");
  });

  it("finds a server's new address through a third server", async () => {
    const three = await startRpc(scope, 3);
    three.serve(createFakeBackend({ "Status.Leader": async () => "moved" }));
    await one.greet(two.address);
    await three.greet(two.address);

    let response = "";
    await until("server one has learned the address of server three", async () => {
      response = await one
        .call({ id: testNodeId(3), address: "127.0.0.1:1" }, "Status.Leader", { datacenter: "" })
        .catch(() => "");
      return response !== "";
    });

    assert.equal(response, "moved");
  });

  it("applies backpressure to a snapshot download", async () => {
    let produced = 0;
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for (; produced < 100; produced++) yield new Uint8Array(200_000).fill(produced);
    };
    const meta = { index: 5, lastContactMs: 0, knownLeader: true };
    two.serve(
      createFakeBackend(
        { "Status.Leader": async () => "" },
        { saveSnapshot: async () => ({ meta, chunks: chunks() }) },
      ),
    );

    const response = await one.saveSnapshot(toTwo(), { options: READ });
    // Make a few round trips on the same connection, which gives the sender time to get ahead of
    // the reader.
    for (let calls = 0; calls < 100; calls++)
      await one.call(toTwo(), "Status.Leader", { datacenter: "" });
    const ahead = produced;
    let bytes = 0;
    for await (const chunk of response.chunks) bytes += chunk.byteLength;

    assert.deepEqual(response.meta, meta);
    assert.equal(bytes, 20_000_000);
    assert.ok(ahead < 20, `${ahead} chunks were produced before one was read`);
  });

  it("propagates a snapshot source's error to the reader", async () => {
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(10);
      throw new KvorumError("disk", "no more");
    };
    two.serve(
      createFakeBackend(
        {},
        {
          saveSnapshot: async () => ({
            meta: { index: 5, lastContactMs: 0, knownLeader: true },
            chunks: chunks(),
          }),
        },
      ),
    );

    const response = await one.saveSnapshot(toTwo(), { options: READ });

    await assert.rejects(
      async () => {
        for await (const _ of response.chunks);
      },
      { code: "disk", message: "no more" },
    );
  });

  it("uploads a snapshot and propagates the receiver's error", async () => {
    let bytes = 0;
    two.serve(
      createFakeBackend(
        {},
        {
          restoreSnapshot: async ({ body }) => {
            for await (const chunk of body) bytes += chunk.byteLength;
            if (bytes > 5_000_000) throw new KvorumError("corrupt", "too much of it");
          },
        },
      ),
    );
    const chunks = async function* (count: number): AsyncGenerator<Uint8Array> {
      for (let n = 0; n < count; n++) yield new Uint8Array(100_000);
    };

    await one.restoreSnapshot(toTwo(), { options: WRITE, body: chunks(30) });
    assert.equal(bytes, 3_000_000);
    await assert.rejects(one.restoreSnapshot(toTwo(), { options: WRITE, body: chunks(50) }), {
      code: "corrupt",
      message: "too much of it",
    });
  });

  for (const [what, bytes] of [
    ["another protocol", Buffer.from("GET / HTTP/1.1\r\nHost: x\r\n\r\n")],
    ["a zero-length frame", Buffer.from([0, 0, 0, 0, 1])],
    ["a huge frame", Buffer.from([0xff, 0xff, 0xff, 0xff, 1])],
    ["a call before the handshake", Buffer.from([0, 0, 0, 4, 3, 0x93, 1, 2])],
    ["a handshake that is not MessagePack", Buffer.from([0, 0, 0, 3, 1, 0xc1, 0xc1])],
  ] as const) {
    it(`closes a connection that sends ${what} and keeps serving`, async () => {
      two.serve(createFakeBackend({ "Status.Leader": async () => "alive" }));
      const [host, port] = two.address.split(":");
      await new Promise<void>((resolve, reject) => {
        const socket = connect(Number(port), host ?? "");
        socket.on("connect", () => socket.write(bytes));
        socket.on("close", () => resolve());
        socket.on("error", (error: NodeJS.ErrnoException) =>
          error.code === "ECONNRESET" ? undefined : reject(error),
        );
      });

      assert.equal(await one.call(toTwo(), "Status.Leader", { datacenter: "" }), "alive");
    });
  }
});
