import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { describe, it } from "node:test";
import { FLOW_LEVELS } from "../../../../src/lib/platform/flow/levels.ts";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { collectPages } from "../../../../src/lib/util/page-stream.ts";
import { until } from "../../../support/until.ts";
import { createServerConfig, TestCluster } from "../../server/cluster.ts";

const ROOT = "00000000-0000-4000-8000-0000000000aa";
const READ_ALL = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const CACHED_PATHS = [
  "catalog/services",
  "catalog/service/web",
  "health/service/web",
  "query/q/execute",
];

/** Starts a server with ACLs, one service instance and a token that may read it. */
async function startServer({ tokenTtlMs = 3_600_000, dnsUsesCache = false } = {}) {
  const base = createServerConfig(1);
  const access = {
    ...base.access,
    enabled: true,
    defaultPolicy: "deny",
    tokenTtlMs,
    tokens: { ...base.access.tokens, master: ROOT, agent: ROOT },
  } as const;
  const http = { ...base.http, listen: ["127.0.0.1:0"], useCache: true };
  const cluster = await TestCluster.start(1, {
    access,
    http,
    dns: { ...base.dns, listen: ["127.0.0.1:0"], useCache: dnsUsesCache },
  });
  const node = cluster.leader;
  const send = (method: string, path: string, token: string, body?: unknown): Promise<Response> =>
    fetch(`http://${node.httpAddresses[0]}/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": token },
      body: body === undefined ? null : JSON.stringify(body),
    });
  const manage = async (
    method: string,
    path: string,
    body?: unknown,
  ): Promise<Record<string, string>> => {
    const response = await send(method, path, ROOT, body);
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text || "{}") as Record<string, string>;
  };
  const register = (Address: string) =>
    manage("PUT", "catalog/register", {
      Node: "n",
      Address,
      Service: { Service: "web", Tags: [Address] },
    });
  await until("the root token works", () => register("10.0.0.1").then(() => true));
  await manage("POST", "query", { Name: "q", Service: { Service: "web" } });
  const { ID: policyId } = await manage("PUT", "acl/policy", { Name: "read", Rules: READ_ALL });
  const { SecretID: token = "", AccessorID: accessorId } = await manage("PUT", "acl/token", {
    Policies: [{ Name: "read" }],
  });
  /**
   * Sends a `?cached` request. Returns the HTTP status and the IP address in the response body, if
   * any.
   */
  const readCached = async (path: string, secret: string): Promise<string> => {
    const response = await send("GET", `${path}?cached`, secret);
    return `${response.status} ${/10\.0\.0\.\d/.exec(await response.text())?.[0] ?? "nothing"}`;
  };
  return {
    node,
    send,
    manage,
    register,
    readCached,
    token,
    accessorId,
    policyId,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

describe("caches with ACLs", { timeout: 120_000 }, () => {
  for (const dnsUsesCache of [false, true]) {
    it(`apply a change of the default token immediately when dns_config.use_cache is ${dnsUsesCache} [slow]`, async () => {
      await using server = await startServer({ dnsUsesCache });
      const resolver = new Resolver();
      resolver.setServers([...server.node.dnsAddresses]);
      for (const Token of ["", server.token, "", server.token]) {
        await server.manage("PUT", "agent/token/default", { Token });
        // Repeat the queries, because the DNS server caches a response only after a repeated query.
        for (let round = 0; round < 3; round++) {
          for (const name of ["web.service.consul", "q.query.consul", "n.node.consul"])
            assert.deepEqual(
              await resolver.resolve4(name).catch(() => []),
              Token === "" ? [] : ["10.0.0.1"],
              name,
            );
          for (const path of CACHED_PATHS)
            assert.equal(
              await server.readCached(path, ""),
              Token === "" ? "200 nothing" : "200 10.0.0.1",
              path,
            );
        }
      }
    });
  }

  it("do not serve data that changed after the client's token was deleted", async () => {
    await using server = await startServer();
    const refreshed = CACHED_PATHS.filter((path) => !path.startsWith("query"));
    for (const path of refreshed)
      assert.equal(await server.readCached(path, server.token), "200 10.0.0.1");
    await server.manage("DELETE", `acl/token/${server.accessorId}`);
    await server.register("10.0.0.2");
    for (const path of refreshed) {
      const result = await until("the response changes", async () => {
        const current = await server.readCached(path, server.token);
        return current !== "200 10.0.0.1" && current;
      });
      assert.equal(result, "403 nothing", path);
    }
  });

  it("apply a changed policy and a deleted token to lists without waiting for acl.token_ttl", async () => {
    await using server = await startServer();
    const expectInLists = async (expected: string): Promise<void> => {
      for (const path of CACHED_PATHS.filter((one) => !one.startsWith("query")))
        await until(path, async () => (await server.readCached(path, server.token)) === expected);
    };
    await expectInLists("200 10.0.0.1");
    await server.manage("PUT", `acl/policy/${server.policyId}`, { Name: "read", Rules: "" });
    await expectInLists("200 nothing");
    await server.manage("DELETE", `acl/token/${server.accessorId}`);
    await expectInLists("403 nothing");
  });

  it("apply a changed policy and a deleted token after acl.token_ttl, even if the data is unchanged", async () => {
    await using server = await startServer({ tokenTtlMs: 0 });
    const expectEverywhere = async (expected: string): Promise<void> => {
      for (const path of CACHED_PATHS)
        await until(
          `${path} is ${expected}`,
          async () => (await server.readCached(path, server.token)) === expected,
        );
    };
    await expectEverywhere("200 10.0.0.1");
    await server.manage("PUT", `acl/policy/${server.policyId}`, { Name: "read", Rules: "" });
    await expectEverywhere("200 nothing");
    await server.manage("DELETE", `acl/token/${server.accessorId}`);
    await expectEverywhere("403 nothing");
  });
});

describe("large results on a server", { timeout: 120_000 }, () => {
  it("a journal stream delivers every event of a burst, including after the client resumes [slow]", async () => {
    await using server = await startServer();
    const collectIds = async (response: Response, count: number): Promise<readonly string[]> => {
      let text = "";
      const ids = (): string[] => [...text.matchAll(/^id: (.*)\n/gm)].map(([, id = ""]) => id);
      for await (const chunk of response.body ?? []) {
        text += Buffer.from(chunk).toString();
        if (text.includes('"Key":"7/63"')) break;
      }
      assert.equal(ids().length, count);
      return ids();
    };
    const follower = await server.send("GET", "agent/journal?follow&kind=key", ROOT);
    const batch = (number: number) =>
      Array.from({ length: 64 }, (_, index) => ({
        KV: { Verb: "set", Key: `${number}/${index}`, Value: "" },
      }));
    for (let number = 0; number < 8; number++) await server.manage("PUT", "txn", batch(number));
    const [first] = await collectIds(follower, 512);
    await collectIds(
      await server.send("GET", `agent/journal?follow&kind=key&after=${first}`, ROOT),
      511,
    );
  });

  it("a transaction returns 150,000 keys without overflowing the call stack [slow]", async () => {
    await using server = await startServer();
    const options = { datacenter: "", token: ROOT };
    const set = (name: string) =>
      ({
        kind: "kv",
        op: { verb: "set", key: utf8ToByteString(name), value: Buffer.alloc(0), flags: 0n },
      }) as const;
    for (let batch = 0; batch < 30; batch++)
      await server.node.backend.call("Txn.Apply", {
        ops: Array.from({ length: 5_000 }, (_, index) => set(`t/${batch}/${index}`)),
        options,
      });
    const { results } = await server.node.backend.call("Txn.Apply", {
      ops: [set("a"), { kind: "kv", op: { verb: "get-tree", prefix: utf8ToByteString("t/") } }],
      options,
    });
    assert.equal(results.length, 150_001);
  });

  it("a large transaction is not applied while too many others have unread results [slow]", async () => {
    await using server = await startServer();
    for (let index = 0; index < 4; index++)
      await server.manage("PUT", `kv/tree/${index}`, "x".repeat(400_000));
    const options = { datacenter: "", token: ROOT, acceptsPages: true };
    const apply = (verb: "delete" | "get", key: string) =>
      server.node.backend.call("Txn.Apply", {
        ops: [
          { kind: "kv", op: { verb, key: utf8ToByteString(key) } },
          { kind: "kv", op: { verb: "get-tree", prefix: utf8ToByteString("tree/") } },
        ],
        options,
      });
    const fill = (verb: "delete" | "get") =>
      Promise.all(
        Array.from({ length: FLOW_LEVELS.transactions.capacity / 2 }, () => apply(verb, "missing")),
      );
    for (const failed of await fill("get")) assert.equal(failed.errors.length, 1);
    const unread = await fill("delete");
    const waiting = apply("delete", "tree/0");
    await server.manage("PUT", "txn", [{ KV: { Verb: "set", Key: "small", Value: "" } }]);
    assert.equal((await server.send("GET", "kv/tree/0?keys", ROOT)).status, 200);
    for (const { more } of unread) more?.[Symbol.dispose]();
    const { more } = await waiting;
    assert.ok(more);
    assert.equal((await collectPages(more)).flat().length, 3);
  });

  it("a transaction that would write and read more than 64 MiB is rejected and writes nothing [slow]", async () => {
    await using server = await startServer();
    for (let index = 0; index < 4; index++)
      await server.manage("PUT", `kv/tree/${index}`, "x".repeat(400_000));
    const getTree = { KV: { Verb: "get-tree", Key: "tree/" } };
    const response = await server.send("PUT", "txn", ROOT, [
      { KV: { Verb: "set", Key: "written", Value: "" } },
      ...Array.from({ length: 63 }, () => getTree),
    ]);
    assert.equal(response.status, 413);
    assert.match(await response.text(), /reads more than 64 MiB/);
    assert.equal((await server.send("GET", "kv/written", ROOT)).status, 404);
    await server.manage("PUT", "txn", [getTree, getTree]);
  });
});
