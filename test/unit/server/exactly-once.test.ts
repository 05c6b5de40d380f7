import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { startHttpServer } from "../../../src/api/consul/index.ts";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { readClaim } from "../../../src/server/state/receipts/claim.ts";
import { skipStamp } from "../../../src/server/state/write-stamp.ts";
import { until } from "../../support/until.ts";
import { testOptions } from "../api/consul/scripted-backend.ts";
import { createServerConfig, TestCluster } from "./cluster.ts";

const ROOT = "root-token";

describe("exactly-once writes [slow]", () => {
  const scope = new Scope();
  let server: RunningServer;
  let send: Awaited<ReturnType<typeof start>>["send"];

  async function start(options = {}) {
    const { access, limits } = createServerConfig(1);
    const config = {
      access: { ...access, enabled: true, tokens: { ...access.tokens, master: ROOT } },
      limits: { ...limits, storeQuotaBytes: 1_000_000 },
    };
    const { leader } = scope.use(await TestCluster.start(1, config, options));
    const http = await startHttpServer({
      ...testOptions(leader.backend),
      listenAddresses: ["127.0.0.1:0"],
    });
    const port = scope.use(http).addresses[0]?.split(":").at(-1);
    await until(
      "the node is registered",
      () =>
        leader.state.catalog.node("s1").value &&
        leader.state.acl.getByName("aclTokens", ROOT).value,
    );
    const request = async (line: string, body?: unknown, headers = {}) => {
      const [method = "", path] = line.split(" ");
      const init = {
        method,
        body: JSON.stringify(body),
        headers: { "X-Consul-Token": ROOT, ...headers },
      };
      const response = await fetch(`http://127.0.0.1:${port}/v1/${path}`, init);
      return {
        status: response.status,
        text: await response.text(),
        index: response.headers.get("x-kvorum-index"),
      };
    };
    return { server: leader, send: request };
  }
  before(async () => {
    ({ server, send } = await start());
  });
  after(() => scope[Symbol.asyncDispose]());

  /**
   * Lets `act` decide about the next entry that has a claim and contains `text`, and reports an
   * unknown outcome for it. Counts the claims of only that write, because the agent writes too.
   */
  function interrupt(
    t: TestContext,
    text: string,
    act = (commit: () => Promise<unknown>): unknown => commit(),
  ) {
    const propose = server.raft.propose.bind(server.raft);
    const seen = { claims: 0 };
    let interrupted: string | undefined;
    t.mock.method(server.raft, "propose", async (entry: Uint8Array) => {
      const claim = readClaim(entry, skipStamp(entry));
      if (claim === undefined) return propose(entry);
      const write = `${claim.id.writer} ${claim.id.sequence}`;
      if (Buffer.from(entry).includes(text)) interrupted ??= write;
      if (write !== interrupted || ++seen.claims > 1) return propose(entry);
      await act(() => propose(entry));
      throw new KvorumError("leadership-lost", "lost");
    });
    return seen;
  }
  const SESSION = { Node: "s1", Checks: [], NodeChecks: [] };
  const createSession = async () => JSON.parse((await send("PUT session/create", SESSION)).text).ID;

  for (const [line, body, expected] of [
    ["PUT kv/once?cas=0", 1, /^true/],
    ["PUT txn", [{ KV: { Verb: "cas", Key: "once/t", Index: 0, Flags: 7 } }], /"Flags": ?7/],
    ["PUT session/create", { ...SESSION, Name: "once" }, /"ID": ?"[0-9a-f-]{36}"/],
    ["POST query", { Name: "once", Service: { Service: "web" } }, /"ID": ?"[0-9a-f-]{36}"/],
    ["PUT catalog/register", { Node: "once", Address: "192.0.2.1" }, /^true/],
    ["PUT catalog/deregister", { Node: "once" }, /^true/],
    ["PUT config?cas=0", { Kind: "service-defaults", Name: "once" }, /^true/],
  ] as const)
    it(`answers ${line} from its receipt after a lost response`, async (t) => {
      const seen = interrupt(t, "once");
      await send("PUT kv/bystander");
      const { status, text } = await send(line, body);
      assert.match(text, expected);
      assert.deepEqual([status, seen.claims], [200, 1]);
    });

  it("writes no entry to destroy an unknown session, even with an idempotency key", async (t) => {
    const proposals = t.mock.method(server.raft, "propose");
    const headers = { "X-Consul-Token": "", "Idempotency-Key": "anonymous" };
    const path = "session/destroy/00000000-0000-4000-8000-000000000001";
    assert.equal((await send(`PUT ${path}`, undefined, headers)).status, 200);
    const claims = proposals.mock.calls.map(({ arguments: [entry] }) =>
      readClaim(entry, skipStamp(entry)),
    );
    assert.ok(claims.every((claim) => claim?.id.kind !== "key"));
  });

  it("creates one policy after a lost response, and returns it", async (t) => {
    const seen = interrupt(t, "once");
    const policy = { id: "", name: "once", description: "", rules: "", datacenters: [] };
    const options = { datacenter: "", token: ROOT };
    const response = await server.backend.call("Acl.Write", {
      input: { kind: "policy", policy },
      options,
    });
    const stored = server.state.acl.getByName("aclPolicies", "once").value ?? assert.fail();
    assert.deepEqual([JSON.stringify(response).includes(stored.id), seen.claims], [true, 1]);
  });

  it("reports a transaction as applied even if it has removed its own permission", async (t) => {
    const Rules = 'node_prefix "" { policy = "read" } service "gone" { policy = "write" }';
    const token = { id: "limited", name: "", type: "client", rules: Rules };
    await server.backend.call("Acl.Write", {
      input: { kind: "legacy", token },
      options: { datacenter: "", token: ROOT },
    } as never);
    await send("PUT catalog/register", {
      Node: "m",
      Address: "192.0.2.2",
      Service: { Service: "gone" },
    });
    const ops = [
      { Service: { Verb: "delete", Node: "m", Service: { ID: "gone", Service: "gone" } } },
    ];
    const remove = async () => (await send("PUT txn", ops, { "X-Consul-Token": "limited" })).status;
    interrupt(t, "gone");
    assert.deepEqual([await remove(), await remove()], [200, 409]);
  });

  it("does not let a late first attempt take a lock that its repeat was refused", async (t) => {
    const [late, holder] = [await createSession(), await createSession()];
    let commitLate = async (): Promise<unknown> => assert.fail();
    interrupt(t, late, async (commit) => {
      commitLate = commit;
      await send("PUT txn", [{ KV: { Verb: "lock", Key: "lock", Session: holder } }]);
    });
    assert.match((await send(`PUT kv/lock?acquire=${late}`)).text, /^false/);
    // With a key, the release does not use the slot of the refused write.
    await send(`PUT kv/lock?release=${holder}`, 1, { "Idempotency-Key": "release" });
    await commitLate();
    assert.doesNotMatch((await send("GET kv/lock")).text, /Session/);
  });

  it("replays the response for an idempotency key only to the same token", async () => {
    const key = { "Idempotency-Key": "k1" };
    const [first, concurrent] = await Promise.all(
      [1, 2].map(() => send("PUT kv/a?cas=0&flags=1", 1, key)),
    );
    assert.match(first?.text ?? "", /^true/);
    assert.deepEqual(concurrent, first);
    assert.deepEqual(await send("PUT kv/a?flags=1&cas=0", 1, { "idempotency-key": '"k1"' }), first);
    assert.equal((await send("PUT kv/a?cas=0&flags=1", 2, key)).status, 422);
    for (const other of [
      "PUT kv/a?cas=7&flags=1",
      "PUT kv/a?cas=0",
      "PUT kv/b?cas=0&flags=1",
      "DELETE kv/a?cas=0&flags=1",
    ])
      assert.equal((await send(other, 1, key)).status, 422, other);
    assert.match(
      (await send("PUT kv/a?cas=0&flags=1", 1, { ...key, "X-Consul-Token": "" })).text,
      /^false/,
    );
    assert.equal((await send("PUT kv/a", 1, { "Idempotency-Key": "x".repeat(256) })).status, 400);
  });

  it("repeats the failure of a transaction whose condition has since become true", async () => {
    const ops = [{ KV: { Verb: "get", Key: "later" } }, { KV: { Verb: "set", Key: "b" } }];
    const first = await send("PUT txn", ops, { "Idempotency-Key": "k2" });
    await send("PUT kv/later");
    assert.equal(first.status, 409);
    assert.deepEqual(await send("PUT txn", ops, { "Idempotency-Key": "k2" }), first);
  });

  it("refuses a mark from before a restore, while the agent's own writes continue", async () => {
    const { Since } = JSON.parse((await send("GET status/idempotency")).text);
    const options = { datacenter: "", token: ROOT };
    const { chunks } = await server.backend.saveSnapshot({ options } as never);
    await server.backend.restoreSnapshot({ options, body: chunks });
    const marked = await send("PUT kv/c", 1, {
      "Idempotency-Key": "k3",
      "Idempotency-Since": Since,
    });
    assert.equal(marked.status, 412);
    assert.match((await send("PUT kv/c?cas=0")).text, /^true/);
  });

  it("recognizes repeats in a full store", async (t) => {
    const value = "x".repeat(100_000);
    const put = (at: number) =>
      send(`PUT kv/full/${at}?cas=0`, value, { "Idempotency-Key": `f${at}` });
    const first = await put(0);
    let count = 1;
    while ((await put(count)).status === 200) count++;
    assert.equal((await put(count)).status, 507);
    assert.deepEqual(await put(0), first);
    interrupt(t, "full/0");
    assert.match((await send(`PUT kv/full/0?cas=${first.index}`, value)).text, /^true/);
  });

  it("recognizes a repeated key while a server runs the previous release", async () => {
    const old = await start({ logVersion: PREVIOUS_RELEASE.logVersion });
    const put = () => old.send("PUT kv/a?cas=0", 1, { "Idempotency-Key": "k" });
    const first = await put();
    assert.match(first.text, /^true/);
    assert.deepEqual(await put(), first);
    assert.equal(old.server.state.clusterVersion, PREVIOUS_RELEASE.logVersion);
  });
});
