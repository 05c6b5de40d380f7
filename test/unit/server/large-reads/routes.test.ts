import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { after, before, describe, it, mock } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import type { LogLine } from "../../../../src/lib/platform/index.ts";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { indentJson } from "../../../../src/lib/util/json.ts";
import { collectPages } from "../../../../src/lib/util/page-stream.ts";
import {
  getMorePages,
  getPageFormat,
  isPagedMethod,
  type MethodName,
  type MethodRequest,
  RPC_METHODS,
} from "../../../../src/model/index.ts";
import { isReadMethod, READ_HANDLERS } from "../../../../src/server/endpoints/reads.ts";
import { until } from "../../../support/until.ts";
import { READ } from "../cluster.ts";
import {
  KEYS,
  OTHER_METHODS,
  OTHER_ROUTES,
  type Sample,
  type SampledMethod,
  STREAMED_ROUTES,
  UNSAMPLED_METHODS,
  VOLUME_METHODS,
  WORKLOAD_METHODS,
} from "./classes.ts";
import { keyName, LargeCluster, ROOT } from "./large-cluster.ts";

const SAMPLES = Object.values(STREAMED_ROUTES).flat();
const PAGES = { ...READ, token: ROOT, acceptsPages: true };
const PREFIX = "k/" as ByteString;

describe("the classification of reads", () => {
  it("covers every read route", () => {
    const reads = HTTP_API_ROUTES.filter(
      ({ method, path }) => method === "GET" || path === "/v1/txn",
    );
    const others = Object.values(OTHER_ROUTES).flatMap((paths) =>
      paths.map((path) => `GET ${path}`),
    );
    assert.deepEqual(
      reads.map(({ method, path }) => `${method} ${path}`).sort(),
      [...Object.keys(STREAMED_ROUTES), ...others].sort(),
    );
  });

  it("covers every read-only RPC method, and has a sample of each paged one", () => {
    const reads = Object.entries(RPC_METHODS).filter(
      ([name, { isReadOnly }]) => isReadOnly || name === "Swarm.Request",
    );
    const paged = (Object.keys(RPC_METHODS) as MethodName[]).filter(isPagedMethod).sort();
    assert.deepEqual(
      [...reads.map(([name]) => name), "Txn.Apply"].sort(),
      [...paged, ...Object.values(OTHER_METHODS).flat()].sort(),
    );
    const sampled = new Set([
      ...SAMPLES.map(({ method }) => method),
      ...UNSAMPLED_METHODS,
      ...VOLUME_METHODS,
      ...WORKLOAD_METHODS,
    ]);
    assert.deepEqual([...sampled].sort(), paged);
  });
});

describe("a large read [slow]", () => {
  let cluster: LargeCluster;
  before(async () => {
    cluster = await LargeCluster.start();
  });
  after(() => cluster[Symbol.asyncDispose]());

  /** Waits until no row has been read for many turns, and returns the number that were read. */
  async function settle(): Promise<number> {
    for (let quiet = 0, seen = -1; quiet < 200; seen = cluster.counter.total, await nextTurn())
      quiet = seen === cluster.counter.total ? quiet + 1 : 0;
    return cluster.counter.total;
  }

  async function checkSample({ method, target, rows, body, isSummary }: Sample): Promise<void> {
    const { counter, follower, servers } = cluster;
    const calls = mock.method(follower.backend, "call");
    counter.reset();
    const init = body === undefined ? {} : { method: "PUT", body: JSON.stringify(body) };
    const response = await cluster.fetch(target, init);
    const text = await response.text();
    const sent = calls.mock.calls.find((call) => call.arguments[0] === method)?.arguments[1];
    calls.mock.restore();
    assert.equal(response.status, 200, text.slice(0, 200));
    assert.ok(sent !== undefined, `the route did not call ${method}`);
    assert.ok(Object.keys(JSON.parse(text)).length > 0);
    assert.equal(response.headers.has("content-length"), isSummary === true);
    assert.ok(counter.maxPerTurn < 0.8 * rows, `${counter.maxPerTurn} rows in one turn`);

    // The leader produces no page that its caller has not asked for.
    const request = sent as MethodRequest<SampledMethod>;
    const first = await servers.leader.backend.call(method, { ...request, options: PAGES });
    const more = getMorePages(first) ?? assert.fail("the result has no pages");
    counter.reset();
    assert.equal(await settle(), 0);
    const pages = [Reflect.get(first, "value"), ...(await collectPages(more))];
    // These results are reordered after they are read, which other tests check.
    if (!isReadMethod(method) || method === "Health.Instances") return;
    const whole = READ_HANDLERS[method](servers.leader.state, request as never);
    assert.equal(Reflect.get(first, "meta").index, whole.shown ?? whole.index);
    const joined = getPageFormat(method).join(pages);
    if (method === "Catalog.Services") assert.deepEqual(joined, whole.value);
    else assert.ok(stringify(joined) === stringify(whole.value), "the pages differ from the list");
  }

  for (const sample of SAMPLES.filter(({ needsLargeNode }) => needsLargeNode !== true))
    it(`of ${sample.target} is paged, yields and waits for its reader`, () => checkSample(sample));

  it("is shared by overlapping stale executions of a query, each with its own order", async () => {
    const execute = async (token: string) => {
      const { found } = await cluster.servers.leader.backend.call("Query.Execute", {
        idOrName: "web",
        connect: false,
        limit: 20,
        source: { near: "", ip: "", agent: "", datacenter: "" },
        options: { ...PAGES, token, consistency: "stale" },
      });
      return found.instances;
    };
    cluster.counter.reset();
    await execute(PAGES.token);
    const rowsOfOne = cluster.counter.total;
    cluster.counter.reset();
    const burst = Promise.all(Array.from({ length: 8 }, () => execute(PAGES.token)));
    await assert.rejects(execute("unknown"), /ACL not found/);
    const results = await burst;
    assert.ok(cluster.counter.total < 2 * rowsOfOne, `${cluster.counter.total} rows were read`);
    assert.equal(new Set(results.map((instances) => stringify(instances))).size, 8);
  });

  it("has the same bytes on both HTTP paths, indented, compressed and in a watch", async () => {
    const plain = await (await cluster.fetch("session/list")).text();
    for (const port of Object.values(cluster.ports)) {
      // A long header keeps the request off the fast path.
      for (const padding of ["", "x".repeat(5_000)]) {
        const headers = { "Accept-Encoding": "gzip", "X-Padding": padding };
        const response = await cluster.fetch("session/list?pretty", { headers }, port);
        assert.equal(response.headers.get("content-encoding"), "gzip");
        assert.ok((await response.text()) === `${indentJson(plain)}\n`);
      }
    }
    const headers = { "Accept-Encoding": "gzip" };
    const target = "watch?on=session/list&on=session/list&on=session/node/n&on=kv/first";
    let text = "";
    for await (const chunk of (await cluster.fetch(target, { headers })).body ?? []) {
      text += Buffer.from(chunk).toString();
      if (text.endsWith("\n\n") && text.split("event: change").length === 5) break;
    }
    assert.equal(text.split(`"Body":${plain}}\n\n`).length - 1, 3);
  });

  it("hides a row on its last page and says so in a header, and stops at a limit", async () => {
    const Rules = `key_prefix "" { policy = "write" } key "${keyName(KEYS - 1)}" { policy = "deny" }`;
    await cluster.write("acl/policy", { Name: "most", Rules });
    const { SecretID } = JSON.parse(
      await cluster.write("acl/token", { Policies: [{ Name: "most" }] }),
    );
    const read = async (query: string, token: string) => {
      const response = await cluster.fetch(`kv/k/?keys${query}`, {
        headers: { "X-Consul-Token": token },
      });
      const names = ["x-consul-results-filtered-by-acls", "x-kvorum-next"];
      const keys = (await response.json()) as string[];
      return [keys.length, keys.at(-1), ...names.map((name) => response.headers.get(name))];
    };
    assert.deepEqual(await read("", SecretID), [KEYS - 1, keyName(KEYS - 2), "true", null]);
    // A transaction that writes is paged after it has been applied.
    const set = { KV: { Verb: "set", Key: "written" } };
    const tree = { KV: { Verb: "get-tree", Key: "k/1" } };
    const body = JSON.stringify([set, tree]);
    const txn = await cluster.fetch("txn", {
      method: "PUT",
      body,
      headers: { "X-Consul-Token": SecretID },
    });
    assert.equal(txn.headers.has("content-length"), false);
    assert.equal(JSON.parse(await txn.text()).Results.length, 1 + 9_999);
    assert.deepEqual(await read("&limit=9000", ROOT), [9000, keyName(8999), null, keyName(8999)]);
    assert.deepEqual(await read(`&limit=${KEYS}`, ROOT), [KEYS, keyName(KEYS - 1), null, null]);
  });

  it("returns one version of the state although keys change meanwhile", async () => {
    const request = { prefix: PREFIX, separator: "" as ByteString, options: PAGES };
    const { value, more } = await cluster.follower.backend.call("KV.Keys", request);
    await cluster.write("kv/k/zzz", 1);
    const keys = [value, ...(await collectPages(more ?? assert.fail()))].flat();
    assert.deepEqual([keys.length, keys.at(-1)], [KEYS, keyName(KEYS - 1)]);
  });

  it("wakes a blocking query with the whole list", async () => {
    const index = (await cluster.fetch("kv/k/zzz")).headers.get("x-consul-index");
    const waiting = Object.values(cluster.ports).map((port) =>
      cluster.fetch(`kv/k/?keys&index=${index}`, {}, port),
    );
    await cluster.write("kv/k/zzz", 2);
    for (const response of await Promise.all(waiting))
      assert.equal(((await response.json()) as string[]).length, KEYS + 1);
  });

  it("logs a client that leaves a forwarded blocking query at debug level", async (t) => {
    const lines: LogLine[] = [];
    using _ = cluster.log.listen("debug", (line) => lines.push(line));
    const calls = t.mock.method(cluster.follower.backend, "call");
    const socket = connect(cluster.ports.follower, "127.0.0.1");
    socket.write(`GET /v1/kv/first?index=999999&token=${ROOT} HTTP/1.1\r\nHost: x\r\n\r\n`);
    await until("the query is forwarded", () =>
      calls.mock.calls.some((call) => call.arguments[0] === "KV.Get"),
    );
    socket.resetAndDestroy();
    const { level } = await until("the query ends", () =>
      lines.find(({ message }) => message === "Request error"),
    );
    assert.equal(level, "debug");
  });

  describe("with a large node", () => {
    before(() => cluster.addLargeNode());
    for (const sample of SAMPLES.filter(({ needsLargeNode }) => needsLargeNode === true))
      it(`of ${sample.target} is paged, yields and waits for its reader`, () =>
        checkSample(sample));
  });

  describe("of 500 MB", () => {
    const VALUES = 2_000;
    before(() => {
      const value = "v".repeat(256 * 1024);
      for (let at = 0; at < VALUES; at++) cluster.putKey(`large/${at}`, value);
    });

    it("pauses while its client does not read, and ends quietly when the client leaves", async () => {
      for (const port of Object.values(cluster.ports)) {
        const socket = connect(port, "127.0.0.1");
        socket.write(`GET /v1/kv/large/?recurse&token=${ROOT} HTTP/1.1\r\nHost: x\r\n\r\n`);
        await once(socket, "readable");
        cluster.counter.reset();
        assert.ok((await settle()) < VALUES / 4);
        const lines: LogLine[] = [];
        using _ = cluster.log.listen("debug", (line) => lines.push(line));
        socket.destroy();
        await until("the stream ends", () =>
          lines.some(({ message }) => /Client left/.test(message)),
        );
        assert.deepEqual(
          lines.filter(({ level }) => level !== "debug"),
          [],
        );
      }
    });

    it("breaks the connection if the leader stops before the end", async () => {
      const response = await cluster.fetch("kv/large/?recurse");
      assert.equal(response.status, 200);
      await cluster.servers.stop(cluster.servers.leader);
      await assert.rejects(response.arrayBuffer(), /terminated/);
    });
  });
});

function stringify(value: unknown): string {
  return JSON.stringify(value, (_, member) => (typeof member === "bigint" ? `${member}` : member));
}
