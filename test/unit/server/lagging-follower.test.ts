import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { after, before, describe, it, mock as suiteMock, type TestContext } from "node:test";
import { RpcTransport } from "../../../src/cluster/rpc/index.ts";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import type { MethodRequest, ReadOptions, RpcBackend } from "../../../src/model/index.ts";
import { freeTombstones } from "../../../src/server/free-tombstones.ts";
import { ReadFloor } from "../../../src/server/index.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "./cluster.ts";

const MASTER = "master";
const GRANTS = { description: "", policies: [], serviceIdentities: [], nodeIdentities: [] };
const TOKEN_INPUT = {
  ...GRANTS,
  accessorId: "",
  secretId: "",
  roles: [],
  local: false,
  expiresAt: undefined,
  expirationTtlNs: 0,
};
const key = utf8ToByteString("k");
const write = { ...WRITE, token: MASTER };
const read = { ...READ, token: MASTER };
const stale = { ...read, consistency: "stale" } as const;

describe("a follower that lags behind the leader", () => {
  let cluster: TestCluster;
  /** The backend with which each server handles the calls of a client agent. */
  const agentBackends = new Map<string, RpcBackend | undefined>();

  before(async () => {
    const { access } = createServerConfig(1);
    const serve = suiteMock.method(RpcTransport.prototype, "serve");
    cluster = await TestCluster.start(3, {
      access: { ...access, enabled: true, tokens: { ...access.tokens, master: MASTER } },
    });
    const client = { hello: { name: "client", datacenter: "dc1" } } as never;
    for (const call of serve.mock.calls)
      agentBackends.set((call.this as RpcTransport).self.id, call.arguments[1]?.(client));
    serve.mock.restore();
  });
  after(() => cluster[Symbol.asyncDispose]());

  const put = async (value: string): Promise<unknown> =>
    cluster.leader.backend.call("KV.Apply", {
      write: { verb: "set", key, value: Buffer.from(value), flags: 0n },
      options: write,
    });
  const get = async (server: RunningServer, options: ReadOptions, floor = new ReadFloor("dc1")) => {
    const backend = agentBackends.get(server.id) ?? assert.fail();
    const send = async (request: MethodRequest<"KV.Get">) => backend.call("KV.Get", request);
    const { value } = await floor.call("KV.Get", { key, options }, send);
    return Buffer.from(value?.value ?? []).toString();
  };

  /** Leaves a follower at the value "old" by dropping its appends, or all of its Raft messages. */
  async function holdBack(t: TestContext, dropped: "append" | "all", value = "new") {
    const follower = cluster.followers[0] ?? assert.fail();
    await put("old");
    await follower.raft.waitApplied(cluster.leader.raft.status().commitIndex, 30_000);
    const { send } = RpcTransport.prototype;
    const { mock } = t.mock.method(
      RpcTransport.prototype,
      "send",
      function (this: RpcTransport, ...[to, address, message]: Parameters<typeof send>) {
        const matches = dropped === "all" || (message as { kind: string }).kind === dropped;
        if (to !== follower.id || !matches) send.call(this, to, address, message);
      },
    );
    await put(value);
    assert.equal(await get(follower, stale), "old");
    return { follower, resume: () => mock.restore() };
  }

  it("does not go back behind a read that it has forwarded", async (t) => {
    const { follower } = await holdBack(t, "append");
    assert.equal(await get(follower, read), "new");
    assert.equal(await get(follower, stale), "new");
  });

  it("does not go back behind a read that its caller made elsewhere", async (t) => {
    const { follower } = await holdBack(t, "append");
    const floor = new ReadFloor("dc1");
    assert.equal(await get(cluster.leader, stale, floor), "new");
    assert.equal(await get(follower, stale, floor), "new");
  });

  it("does not lower the index of an empty prefix before it has compacted its tombstones", async (t) => {
    const { backend, raft, state } = cluster.leader;
    const prefix = utf8ToByteString("gone/");
    await backend.call("KV.Apply", {
      write: { verb: "set", key: prefix, value: Buffer.alloc(0), flags: 0n },
      options: write,
    });
    await backend.call("KV.Apply", { write: { verb: "delete", key: prefix }, options: write });
    await put("later");
    const { follower } = await holdBack(t, "append", "old");
    await freeTombstones(raft, state.lastIndex);
    const first = await follower.backend.call("KV.List", { prefix, options: read });
    const second = await follower.backend.call("KV.List", { prefix, options: stale });
    assert.equal(second.meta.index, first.meta.index);
  });

  it("does not return discarded data after it has forwarded a read of restored data", async (t) => {
    const { backend } = cluster.leader;
    await put("saved");
    const archive = await buffer((await backend.saveSnapshot({ options: read })).chunks);
    const { follower } = await holdBack(t, "append");
    await backend.restoreSnapshot({ options: write, body: Readable.from([archive]) });
    assert.equal(await get(follower, read), "saved");
    assert.equal(await get(follower, stale), "saved");
  });

  it("declines only the reads that would go back when it has no leader", async (t) => {
    const { follower } = await holdBack(t, "all");
    const floor = new ReadFloor("dc1");
    await get(cluster.leader, stale, floor);
    await until("the follower has no leader", () => follower.raft.status().leader === undefined);
    await assert.rejects(get(follower, stale, floor), { code: "unavailable" });
    assert.equal(await get(follower, stale), "old");
    const nodes = await floor.call(
      "Catalog.Nodes",
      { nodeMeta: {}, near: "", options: stale },
      async (request) => follower.backend.call("Catalog.Nodes", request),
    );
    assert.equal(nodes.meta.knownLeader, false);
  });

  it("makes its caller drop a floor from a previous cluster", async (t) => {
    const { follower } = await holdBack(t, "append");
    const floor = new ReadFloor("dc1");
    await floor.call("KV.Get", { options: stale }, async () => ({ meta: { index: 1e9 } }));
    assert.equal(await get(follower, stale, floor), "old");
    assert.ok(floor.get("KV.Get") < 1e9);
  });

  for (const index of [1, 1e9])
    it(`lets the leader replace a floor of another epoch at index ${index}`, async (t) => {
      const { follower } = await holdBack(t, "append");
      const floors = new Map([["kv", { epoch: "other", index }]]);
      assert.equal(await get(follower, stale, new ReadFloor("dc1", floors)), "new");
      assert.equal(floors.get("kv")?.epoch, cluster.leader.state.epoch);
    });

  it("accepts a token that it has not applied yet", async (t) => {
    const { follower, resume } = await holdBack(t, "append");
    const secretId = "aaaaaaaa-0000-4000-8000-000000000001";
    await cluster.leader.backend.call("Acl.Write", {
      input: { kind: "token", isNew: true, token: { ...TOKEN_INPUT, secretId } },
      options: write,
    });
    const value = get(follower, { ...stale, token: secretId });
    resume();
    assert.equal(await value, "new");
  });

  it("fails a read with an unknown token as unavailable when it has no leader [slow]", async (t) => {
    const { follower } = await holdBack(t, "all");
    await until("the follower has no leader", () => follower.raft.status().leader === undefined);
    const request = { key, options: { ...stale, token: "created-since" } };
    await assert.rejects(async () => follower.backend.call("KV.Get", request), {
      code: "unavailable",
    });
  });

  it("asks the leader once for a burst of unknown tokens", async (t) => {
    const { follower, resume } = await holdBack(t, "append");
    resume();
    const { mock } = t.mock.method(RpcTransport.prototype, "call");
    const refusals = Array.from({ length: 100 }, (_, at) =>
      assert.rejects(get(follower, { ...stale, token: `unknown-${at}` }), /ACL not found/),
    );
    await Promise.all(refusals);
    const methods = mock.calls
      .filter((call) => (call.this as RpcTransport).self.id === follower.id)
      // The background tasks that poll the other servers pass no options.
      .filter((call) => call.arguments[1] === "KV.Get" || call.arguments[3] !== undefined)
      .map((call) => call.arguments[1])
      .filter((method) => method === "KV.Get" || method === "Status.Server");
    assert.deepEqual(methods, ["Status.Server"]);
  });
});
