import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { startHttpServer } from "../../../../src/api/consul/index.ts";
import { runCli } from "../../../../src/cli/main.ts";
import { getSharedBudget } from "../../../../src/lib/platform/index.ts";
import { realClock } from "../../../../src/lib/platform/time/clock.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { LOG_VERSION } from "../../../../src/model/index.ts";
import { ChangeMirror } from "../../../support/change-mirror.ts";
import { until } from "../../../support/until.ts";
import { TestCluster } from "../../server/cluster.ts";
import { testOptions } from "./scripted-backend.ts";

describe("/v1/changes [slow]", () => {
  const scope = new Scope();
  let cluster: TestCluster;
  let port = 0;
  before(async () => {
    cluster = scope.use(await TestCluster.start(1));
    const options = testOptions(cluster.leader.backend, { blockEndpoints: ["/v1/kv/blocked"] });
    const server = await startHttpServer({ ...options, listenAddresses: ["127.0.0.1:0"] });
    port = Number(scope.use(server).addresses[0]?.split(":").at(-1));
  });
  after(() => scope[Symbol.asyncDispose]());

  const send = (path: string, init?: RequestInit) =>
    fetch(`http://127.0.0.1:${port}/v1/${path}`, init);
  const waitFor = (isDone: () => boolean) => until(String(isDone), isDone, 30_000, 2);
  async function put(path: string, body: string | Uint8Array = ""): Promise<void> {
    const response = await send(path, { method: "PUT", body });
    assert.equal(response.status, 200, await response.text());
  }
  async function follow(t: TestContext, path: string, index = 0): Promise<ChangeMirror> {
    const mirror = Object.assign(new ChangeMirror(path), { index });
    void mirror.connect({ host: "127.0.0.1", port });
    t.after(() => mirror.disconnect());
    await waitFor(() => mirror.isSynced);
    return mirror;
  }

  it("sends a transaction as one event, to live and resumed streams alike", async (t) => {
    await put("kv/a/old");
    const live = await follow(t, "kv/a/");
    const { index } = live;
    const sets = ["a/é", "ab", "a/2"].map((Key) => ({ KV: { Verb: "set", Key } }));
    await put("txn", JSON.stringify([{ KV: { Verb: "delete-tree", Key: "a" } }, ...sets]));
    await waitFor(() => live.changes.length > 0);
    assert.deepEqual(
      live.changes[0]?.map(({ Op }) => Op),
      ["delete-tree", "set", "set"],
    );
    assert.deepEqual(live.list, await (await send("kv/a/?recurse")).json());
    const resumed = await follow(t, "kv/a/", index);
    assert.deepEqual([resumed.resets, resumed.changes], [[], live.changes]);
  });

  it("sends the first event while long work is paused", async (t) => {
    const budget = getSharedBudget(realClock);
    const deferred: (() => void)[] = [];
    const { mock } = t.mock.method(budget, "defer", (run: () => void) => deferred.push(run));
    const mirror = new ChangeMirror("kv/paused/");
    t.after(() => {
      mirror.disconnect();
      mock.restore();
      for (const run of deferred) run();
    });
    void mirror.connect({ host: "127.0.0.1", port });
    await waitFor(() => mirror.resets.length > 0);
    assert.deepEqual([mirror.resets, mirror.isSynced], [["start"], false]);
  });

  it("keeps one query open for all watchers of a service, until the last one leaves", async (t) => {
    const { backend, state } = cluster.leader;
    const mirrors = await Promise.all(
      ["web", "web", "WEB"].map((name) => follow(t, `service/${name}`)),
    );
    const { mock } = t.mock.method(backend, "call");
    const instance = { Node: "n", Address: "192.0.2.1", Service: { Service: "web" } };
    await put("catalog/register", JSON.stringify(instance));
    await waitFor(() => mirrors.every(({ rows }) => rows.size === 1));
    const reads = mock.calls.filter((call) => call.arguments[0] === "Changes.Read");
    assert.ok(reads.length < mirrors.length, `${reads.length} reads`);
    const { watched } = state.hub;
    for (const mirror of mirrors) mirror.disconnect();
    await waitFor(() => state.hub.watched < watched);
  });

  it("lists again for a reader that falls out of the log, without delaying others", async (t) => {
    const [slow, fast] = [await follow(t, "kv/big/"), await follow(t, "kv/big/")];
    slow.response?.pause();
    for (let at = 1; at <= 64; at++) {
      await put(`kv/big/${at % 4}`, Buffer.alloc(500_000, at));
      await waitFor(() => fast.changes.length === at);
    }
    slow.response?.resume();
    await waitFor(() => slow.index >= fast.index);
    assert.deepEqual([slow.resets, fast.resets], [["start", "too-old"], ["start"]]);
    assert.deepEqual(slow.list, fast.list);
  });

  it("lists again on a new cluster that has passed the position's index", async (t) => {
    await using previous = await TestCluster.start(1);
    await waitFor(() => previous.leader.state.epoch !== "");
    const { backend, state } = cluster.leader;
    const { mock } = t.mock.method(backend, "call", (...args: Parameters<typeof backend.call>) =>
      previous.leader.backend.call(...args),
    );
    await put("kv/e/lost");
    const [live, browser] = [await follow(t, "kv/e/"), await follow(t, "kv/e/?epoch")];
    const { index, epoch } = live;
    assert.deepEqual([live.idSuffix, browser.idSuffix], ["", `-${epoch}`]);
    browser.disconnect();
    mock.restore();
    while (state.lastIndex <= previous.leader.state.lastIndex + 5)
      await put(`kv/n/${state.lastIndex}`);
    void browser.connect({ host: "127.0.0.1", port });
    // This stream joins a feed that still waits for the previous cluster.
    const joined = await follow(t, "kv/e/");
    await waitFor(() => [live, browser].every((each) => each.epoch === state.epoch));
    await put("kv/e/new");
    await waitFor(() => [live, browser, joined].every(({ rows }) => rows.has("e/new")));
    for (const { resets, rows } of [live, browser])
      assert.deepEqual([resets, [...rows.keys()]], [["start", "restored"], ["e/new"]]);
    const lines = await watch(`kv watch -index=${index} -epoch=${epoch} e/`, 3, async () => {});
    assert.deepEqual(lines, ["listing (restored)", '  e/new ""', "N synced"]);
  });

  it("lists again after a restore, and for an index that the cluster never had", async (t) => {
    const archive = await (await send("snapshot")).arrayBuffer();
    await put("kv/r/lost");
    const live = await follow(t, "kv/r/");
    const { index } = live;
    await put("snapshot", new Uint8Array(archive));
    await waitFor(() => live.resets.length === 2 && live.isSynced);
    assert.deepEqual([live.resets, live.list], [["start", "restored"], []]);
    for (const from of [index, 1e12])
      assert.deepEqual((await follow(t, "kv/r/", from)).resets, ["restored"]);
  });

  it("reports no restored keys at an earlier index", async (t) => {
    const { backend, state } = scope.use(await TestCluster.start(1)).leader;
    await waitFor(() => state.clusterVersion === LOG_VERSION);
    const options = { ...testOptions(backend), listenAddresses: ["127.0.0.1:0"] };
    const sharedPort = port;
    port = Number(
      scope
        .use(await startHttpServer(options))
        .addresses[0]?.split(":")
        .at(-1),
    );
    t.after(() => {
      port = sharedPort;
    });
    const archive = new Uint8Array(await (await send("snapshot")).arrayBuffer());
    await put("kv/s/lost");
    const call = backend.call.bind(backend);
    let restored: Promise<void> | undefined;
    let isFeedDelayed = true;
    t.mock.method(backend, "call", async (...args: Parameters<typeof call>) => {
      const [method, request] = args;
      if (method === "KV.List") {
        restored ??= put("snapshot", archive);
        await restored;
      }
      // Only the feed's blocking query names the permissions.
      if ("permissions" in request) await waitFor(() => !isFeedDelayed);
      return call(...args);
    });
    const { list, epoch = "", index } = await follow(t, "kv/s/");
    isFeedDelayed = false;
    assert.deepEqual([list, epoch], [[], state.epoch]);
    assert.ok(index >= state.changes.floor, `index ${index} precedes the restore`);
  });

  /** Runs a command until it has printed `count` lines. Returns them without their indexes. */
  async function watch(
    args: string,
    count: number,
    change: () => Promise<void>,
  ): Promise<string[]> {
    const lines: string[] = [];
    let interrupt = (): void => undefined;
    const exited = runCli(args.split(" "), {
      env: { CONSUL_HTTP_ADDR: `127.0.0.1:${port}` },
      print: (line) => void lines.push(line.replace(/^\d+/, "N")),
      error: (line) => assert.fail(line),
      write: () => assert.fail(),
      input: () => assert.fail(),
      onInterrupt(run) {
        interrupt = () => run("SIGINT");
        return { [Symbol.dispose]: () => undefined };
      },
    });
    await waitFor(() => lines.includes("N synced"));
    await change();
    await waitFor(() => lines.length >= count);
    interrupt();
    assert.equal(await exited, 0);
    return lines;
  }

  it("serves kv watch, which prints each key on one line", async () => {
    await put("kv/cli/empty");
    const lines = await watch("kv watch cli/", 4, () => put("kv/cli/a", "1\n\x1b"));
    assert.deepEqual(lines, [
      "listing (start)",
      '  cli/empty ""',
      "N synced",
      'N set cli/a "1\\n\\u001b"',
    ]);
  });

  it("serves kv watch -previous", async () => {
    const lines = await watch("kv watch -previous ex/", 4, () =>
      put("kv/ex/a?expires-after=1ms", "1"),
    );
    assert.deepEqual(lines, [
      "listing (start)",
      "N synced",
      'N set ex/a "1"',
      'N delete ex/a "1" (expiry)',
    ]);
  });

  it("serves catalog watch", async () => {
    const lines = await watch("catalog watch db", 4, async () => {
      const node = { Node: "d", Address: "192.0.2.2", Check: { Name: "disk", Status: "warning" } };
      await put(
        "catalog/register",
        JSON.stringify({ ...node, Service: { Service: "db", Port: 5 } }),
      );
      await put("catalog/deregister", '{"Node":"d"}');
    });
    assert.deepEqual(lines.slice(2), ["N set d/db 192.0.2.2:5 warning", "N delete d/db"]);
  });

  it("rejects invalid and blocked requests", async () => {
    for (const path of [
      "changes/service/",
      "changes/service/web?passing",
      "changes/kv/?index=x",
      "changes/kv/?epoch=x",
      "watch?on=changes/kv/a",
    ])
      assert.equal((await send(path)).status, 400, path);
    assert.equal((await send("changes/kv/blocked/")).status, 403);
  });

  it("gives an EventSource an end event instead of an error status during an outage", async (t) => {
    let error = new KvorumError("no-leader", "No cluster leader");
    t.mock.method(cluster.leader.backend, "call", () => Promise.reject(error));
    const headers = { accept: "text/event-stream" };
    const response = await send("changes/kv/a", { headers });
    assert.equal(response.status, 200);
    assert.match(await response.text(), /^event: end\ndata: {"Status":500,/);
    assert.equal((await send("changes/kv/a")).status, 500);
    error = new KvorumError("permission-denied", "ACL not found");
    assert.equal((await send("changes/kv/a", { headers })).status, 403);
  });
});
