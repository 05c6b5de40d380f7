import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, it, type TestContext } from "node:test";
import { MAX_BLOCKING_QUERIES } from "../../../src/api/client/limits.ts";
import { parseServerEvents } from "../../../src/api/client/server-events.ts";
import {
  type Agent,
  type CheckStatus,
  Client,
  type KeyChange,
  startAgent,
} from "../../../src/index.ts";
import { until } from "../../support/until.ts";

const waitFor = <T>(condition: () => T | undefined | false): Promise<T> =>
  until(String(condition), condition, undefined, 2);

describe("the library's copies of a real store", () => {
  let agent: Agent;
  let client: Client;
  before(async () => {
    agent = await startAgent();
    client = agent.client();
  });
  after(() => agent[Symbol.asyncDispose]());

  it("equal a list after writes and deletions, in the store's order", async () => {
    await client.kv.put("m/old/1", "");
    await using mirror = await client.mirror("/m/");
    const watch = client.watchPrefix("m/");
    assert.deepEqual((await watch.next()).value, mirror.list());
    for (const key of ["m/😀", "m/\uff01", "m/gone", "other"])
      await client.kv.put(key, key, { flags: 2n ** 64n - 1n });
    await client.kv.delete("m/gone");
    await client.kv.delete("m/old", { recurse: true });
    await waitFor(() => mirror.get("m/old/1") === undefined);
    const { value: expected } = await client.kv.list("m/");
    assert.deepEqual(mirror.list(), expected);
    assert.deepEqual((await watch.next()).value, expected);
    await watch.return();
  });

  it("include the writes that the consumer of watchPrefix has awaited", async () => {
    let count = 0;
    for await (const entries of client.watchPrefix("own/")) {
      assert.equal(entries.length, count);
      if (count === 10) break;
      await client.kv.put(`own/${count++}`, "");
      await client.kv.put(`own/${count++}`, "");
    }
  });

  it("are not affected by a consumer of watchPrefix that modifies its result", async () => {
    await client.kv.put("mod/a", "1");
    const watch = client.watchPrefix("mod/");
    for (const entry of (await watch.next()).value ?? [])
      Object.assign(entry, { key: "a" }).value.fill(0);
    await client.kv.put("mod/b", "2");
    assert.deepEqual((await watch.next()).value, (await client.kv.list("mod/")).value);
    await watch.return();
  });

  for (const stream of [true, false])
    it(`tell names apart that are not UTF-8, ${stream ? "with" : "without"} a stream`, async () => {
      const send = (method: string, name: string) =>
        client.ask(method, `/v1/kv/${stream}/${name}`, { body: name });
      for (const name of ["%E4", "%F6", "%FC"]) await send("PUT", name);
      await using mirror = await client.mirror(`${stream}/`, { stream });
      const listValues = () => mirror.list().map(({ value }) => String(value));
      assert.deepEqual(listValues(), ["%E4", "%F6", "%FC"]);
      await send("DELETE", "%F6");
      await send("DELETE", "%E4?recurse");
      await send("PUT", "%FD");
      await waitFor(() => listValues().join() === "%FC,%FD");
    });

  it("apply a whole transaction before they report it", async () => {
    const sizes: number[] = [];
    await using mirror = await client.mirror("txn/", {
      onChange: (): void => void sizes.push(mirror.size),
    });
    await client.transaction(["txn/a", "txn/b"].map((key) => ({ verb: "set", key, value: "" })));
    await waitFor(() => mirror.size === 2);
    assert.deepEqual(sizes, [2]);
  });

  it("drop a leading slash in reads", async () => {
    await client.kv.put("slash/a", "");
    await using mirror = await client.mirror("/slash/");
    assert.deepEqual([mirror.get("/slash/a")?.key, mirror.list("/").length], ["slash/a", 1]);
  });

  it("report the cause of a deletion, and on request the deleted entry", async () => {
    const plain: KeyChange[] = [];
    const full: KeyChange[] = [];
    const collect = (all: KeyChange[]) => (changes: readonly KeyChange[]) =>
      all.push(...changes.filter(({ op }) => op !== "set"));
    await using _plain = await client.mirror("d/", { onChange: collect(plain) });
    await using _full = await client.mirror("d/", {
      onChange: collect(full),
      previous: true,
      expiry: true,
    });
    const session = await client.sessions.create({ Behavior: "delete" });
    await client.kv.put("d/held", "1", { acquire: session });
    await client.sessions.destroy(session);
    await client.kv.put("d/tree/a", "2");
    await client.kv.delete("d/tree/", { recurse: true });
    await client.kv.put("d/short", "3", { expiresAfter: "1ms" });
    await waitFor(() => plain.length === 3 && full.length === 3);
    assert.deepEqual(plain, [
      { op: "delete", key: "d/held", cause: "session" },
      { op: "delete-tree", prefix: "d/tree/" },
      { op: "delete", key: "d/short", cause: "expiry" },
    ]);
    const entries = full.map((change) => (change.op === "delete" ? change.previous : undefined));
    assert.equal(entries.map((entry) => entry?.value).join(), "1,2,3");
    assert.equal(entries[2]?.expiresAfter, "1ms");
  });

  for (const recurse of [false, true])
    it(`do not replay the purged value of a deleted ${recurse ? "prefix" : "key"}`, async () => {
      const { index } = await client.kv.putIndexed("leak/a", "secret");
      await client.kv.delete("leak/a", { recurse });
      await client.history.purge("leak/a");
      const watch = client.watchKeyChanges("leak/", { index, previous: true });
      assert.deepEqual((await watch.next()).value, { type: "reset", reason: "too-old" });
      await watch.return();
    });

  it("show the lifetime that an update has set or kept", async () => {
    for (const [expiresAfter, expected] of [["1h", "1h0m0s"], ["keep", "1h0m0s"], [], ["keep"]]) {
      await client.update((keys) => keys.put("counter", "1", { expiresAfter }));
      await using mirror = await client.mirror("counter", { expiry: true });
      assert.deepEqual(
        mirror.list().map((entry) => entry.expiresAfter),
        [expected],
      );
    }
  });

  it("resolve the instances that DNS serves, and pick them by weight", async () => {
    const register = (ID: string, Status: CheckStatus, Warning = 1, Tags = ["Blue"]) =>
      client.catalog.register({
        Node: "Ext",
        Address: "192.0.2.1",
        Service: { Service: "db", ID, Tags, Weights: { Passing: 100, Warning } },
        Checks: [{ CheckID: ID, Name: ID, ServiceID: ID, Status }],
      });
    await register("d", "warning", 0);
    await using db = await client.resolve("db", { tags: ["bLUE"] });
    assert.equal(db.pick()?.id, "d");
    await register("e", "passing", 1, []);
    await register("c", "critical");
    await register("B", "warning");
    await register("a", "passing");
    await waitFor(() => db.instances.map(({ id }) => id).join() === "a,B,d");
    const picks = Array.from({ length: 202 }, () => db.pick()?.id);
    assert.equal(picks.filter((id) => id !== "a").join(), "B,B");
    await using some = await client.resolve("db", { onlyPassing: true, filter: "Service.ID != e" });
    assert.equal(some.instances.map(({ id }) => id).join(), "a");
    await client.catalog.deregister({ Node: "ext", ServiceID: "b" });
    await waitFor(() => db.instances.length === 2);
  });
});

/** Starts an agent whose responses the test writes. */
async function startScriptedAgent(t: TestContext) {
  const pending: ServerResponse[] = [];
  const probes: ServerResponse[] = [];
  const server = createServer(({ url }, response) =>
    (url === "/v1/kv/p" ? probes : pending).push(response),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const { mock } = t.mock.method(globalThis, "setTimeout");
  return {
    client: new Client({ address: `127.0.0.1:${(server.address() as AddressInfo).port}` }),
    async accept(url: string): Promise<ServerResponse> {
      const response = await waitFor(() => pending.shift());
      assert.equal(response.req.url, url);
      return response;
    },
    async answerProbe(): Promise<void> {
      (await waitFor(() => probes.findLast((probe) => !probe.destroyed))).writeHead(404).end();
    },
    /** Fires the newest timer that has this delay. */
    async expire(ms: number): Promise<void> {
      const timer = await waitFor(() => mock.calls.findLast((call) => call.arguments[1] === ms));
      mock.resetCalls();
      clearTimeout(timer.result);
      (timer.arguments[0] as () => void)();
    },
  };
}

const formatEvent = (name: string, id: number, data: object = {}): string =>
  `event: ${name}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`;
const formatListing = (Key: string): string =>
  formatEvent("reset", 0, { Reason: "restored" }) + formatEvent("list", 0, { Entries: [{ Key }] });
const formatSet = (index: number, Key: string): string =>
  formatEvent("change", index, { Changes: [{ Op: "set", Entry: { Key } }] });
const STREAM = "/v1/changes/kv/p?epoch=";
const QUERY = "/v1/kv/p?recurse=&wait=1m";
const START = formatListing("p1") + formatEvent("synced", 5);

describe("a change stream", () => {
  it("is parsed the same wherever its chunks end", async () => {
    async function* splitBytes(): AsyncGenerator<Buffer> {
      for (const byte of Buffer.from(': hi\n\ndata: "é:"\r\n\r\ndata: cut\n'))
        yield Buffer.of(byte);
    }
    const events: unknown[] = [];
    for await (const event of parseServerEvents(splitBytes())) events.push(event.data);
    assert.deepEqual(events, ['"é:"']);
  });

  it("resumes after silence, and hides a listing until it is complete", async (t) => {
    const { client, accept, expire } = await startScriptedAgent(t);
    const resets: string[] = [];
    const starting = client.mirror("p", { onReset: (reason) => resets.push(reason) });
    (await accept(STREAM)).write(START + formatEvent("future", 6) + formatEvent("progress", 7));
    await using mirror = await starting;
    await waitFor(() => mirror.index === "7");
    await expire(20_000);
    await expire(1_000);
    // `expire` can fire an unrelated timer, so only a new request proves that a stream has ended.
    const resumed = await accept(`${STREAM}&index=7`);
    assert.match(String(mirror.error), /no data for 20000 ms/);
    resumed.end(formatSet(8, "p2") + formatListing("p3"));
    await expire(1_000);
    const restarted = await accept(STREAM);
    assert.equal(mirror.size, 2);
    restarted.write(formatListing("p4") + formatEvent("synced", 3));
    await waitFor(() => mirror.error === undefined);
    assert.deepEqual([mirror.list().map(({ key }) => key), resets], [["p4"], ["restored"]]);
  });

  it("closes while the consumer of watchPrefix is busy, and then coalesces", async (t) => {
    const { client, accept } = await startScriptedAgent(t);
    const watch = client.watchPrefix("p");
    const first = watch.next();
    const stream = await accept(STREAM);
    stream.write(START);
    await first;
    await once(stream, "close");
    const second = watch.next();
    const missed = formatSet(6, "p2") + formatSet(7, "p3") + formatEvent("synced", 7);
    (await accept(`${STREAM}&index=5`)).write(missed);
    assert.equal((await second).value?.length, 3);
    await watch.return();
  });

  for (const refusal of [404, 501, "silence"] as const)
    it(`is replaced by blocking queries after ${refusal}`, async (t) => {
      const { client, accept, expire } = await startScriptedAgent(t);
      const starting = client.mirror("p");
      const stream = await accept(STREAM);
      if (refusal === "silence") await expire(20_000);
      else stream.writeHead(refusal).end();
      (await accept(QUERY)).writeHead(200, { "x-consul-index": 4 }).end('[{"Key":"p1"}]');
      await using mirror = await starting;
      assert.equal(mirror.size, 1);
      (await accept(QUERY.replace("?", "?index=4&"))).writeHead(404, { "x-consul-index": 5 }).end();
      await waitFor(() => mirror.size === 0);
    });

  it("keeps its position if only one connection fails", async (t) => {
    const { client, accept, answerProbe } = await startScriptedAgent(t);
    const watch = client.watchKeyChanges("p", { index: "5" });
    const first = watch.next();
    (await accept(`${STREAM}&index=5`)).destroy();
    await answerProbe();
    (await accept(`${STREAM}&index=5`)).write(formatSet(6, "p2"));
    assert.equal((await first).value?.type, "change");
    await watch.return();
  });

  it("returns to blocking queries if a proxy buffers the stream of an upgraded agent", async (t) => {
    const { client, accept, expire, answerProbe } = await startScriptedAgent(t);
    const starting = client.mirror("p");
    (await accept(STREAM)).writeHead(404).end();
    (await accept(QUERY)).writeHead(404, { "x-consul-index": 4 }).end();
    await using mirror = await starting;
    (await accept(QUERY.replace("?", "?index=4&"))).writeHead(502).end();
    await expire(1_000);
    await accept(STREAM);
    await answerProbe();
    (await accept(QUERY)).writeHead(200, { "x-consul-index": 5 }).end('[{"Key":"p1"}]');
    await waitFor(() => mirror.size === 1 && mirror.error === undefined);
  });

  it("retries a first listing that breaks off", async (t) => {
    const { client, accept, expire } = await startScriptedAgent(t);
    const starting = client.mirror("p");
    (await accept(STREAM)).end(formatListing("p0"));
    await Promise.race([starting, expire(1_000)]);
    (await accept(STREAM)).write(START);
    await using mirror = await starting;
    assert.deepEqual(
      mirror.list().map(({ key }) => key),
      ["p1"],
    );
  });

  it("receives a listing while its consumer is busy [slow]", async (t) => {
    const { client, accept } = await startScriptedAgent(t);
    const watch = client.watchKeyChanges("p");
    t.after(() => watch.return());
    const firstPage = watch.next().then(() => watch.next());
    const stream = await accept(STREAM);
    const page = formatEvent("list", 0, { Entries: [{ Key: "p", Value: "A".repeat(500_000) }] });
    stream.end(formatListing("p1") + page.repeat(80) + formatEvent("synced", 5));
    await firstPage;
    await waitFor(() => stream.writableFinished);
    for (let count = 0; count < 80; count++) assert.equal((await watch.next()).value?.type, "list");
    assert.deepEqual((await watch.next()).value, { type: "synced", index: "5" });
  });

  it("counts toward the client's limit of connections", async (t) => {
    const { client, accept } = await startScriptedAgent(t);
    for (let count = 1; count < MAX_BLOCKING_QUERIES; count++) Client.reserveStream(client);
    const watches = [STREAM, QUERY].map((url) => ({ url, watch: client.watchKeyChanges("p") }));
    for (const { url, watch } of watches) {
      void watch.next();
      await accept(url);
    }
    for (const { watch } of watches) await watch.return();
    assert.notEqual(Client.reserveStream(client), undefined);
  });
});
