import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { loadInitialGossipKeys } from "../../../../src/cluster/gossip/index.ts";
import { formatGossipAddress, formatGossipIp } from "../../../../src/cluster/gossip/ip.ts";
import { splitJoinAddress } from "../../../../src/cluster/gossip/join.ts";
import { Keyring } from "../../../../src/cluster/gossip/keyring.ts";
import { parseSerfSnapshot } from "../../../../src/cluster/gossip/snapshot.ts";
import { parseUnmappedIp } from "../../../../src/lib/util/net/ip.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { getMemberStatus, startTestMember } from "./support/pools.ts";

describe("gossip addresses", () => {
  it("round-trip between bytes and text", () => {
    for (const text of [
      "10.0.0.1",
      "255.255.255.255",
      "::1",
      "::",
      "2001:db8::5",
      "fe80:0:1::2:3:4",
      "1:2:3:4:5:6:7:8",
      "1::",
    ])
      assert.equal(formatGossipIp(parseUnmappedIp(text) ?? new Uint8Array()), text);
    for (const text of ["", "1.2.3", "1.2.3.256", "::1::", "1:2:3:4:5:6:7:8:9", "g::", "host"])
      assert.equal(parseUnmappedIp(text), undefined);
    assert.equal(
      formatGossipIp(parseUnmappedIp("::ffff:10.1.2.3") ?? new Uint8Array()),
      "10.1.2.3",
    );
    assert.equal(formatGossipIp(new Uint8Array(5)), undefined);
    assert.equal(formatGossipAddress({ ip: new Uint8Array(16), port: 1 }), "[::]:1");
  });

  it("accept all of Consul's join address formats", () => {
    const cases = [
      ["10.0.0.1", "10.0.0.1", 8301],
      ["10.0.0.1:99", "10.0.0.1", 99],
      ["a.dc1/10.0.0.1:99", "10.0.0.1", 99],
      ["consul.service", "consul.service", 8301],
      ["consul.service:1", "consul.service", 1],
      ["::1", "::1", 8301],
      ["[::1]:7", "::1", 7],
    ] as const;
    for (const [text, host, port] of cases)
      assert.deepEqual(splitJoinAddress(text, 8301), { host, port });
    for (const text of ["", "host:", "host:99999", "a:b:c"])
      assert.throws(() => splitJoinAddress(text, 8301), { code: "bad-request" });
  });
});

describe("the Serf snapshot file", () => {
  const text =
    "alive: a b 10.0.0.1:8301\nalive: c 10.0.0.2:8301\nnot-alive: c\nclock: 7\nevent-clock: 3\nquery-clock: 2\ncoordinate: {}\n# x\nalive: torn 10.0";

  it("parses like Serf and ignores a torn last line", () => {
    const { alive, clocks } = parseSerfSnapshot(text, false);
    assert.deepEqual([...alive], [["a b", "10.0.0.1:8301"]]);
    assert.deepEqual(clocks, { member: 7n, event: 3n, query: 2n });
  });

  it("stores failed members in lines that Serf treats as comments", () => {
    const lines = [
      "alive: a 10.0.0.1:1",
      "alive: b 10.0.0.2:1",
      "not-alive: b",
      "# failed: b 10.0.0.2:1",
      "# failed: c 10.0.0.3:1",
      "alive: c 10.0.0.3:1",
    ];
    const { alive, failed } = parseSerfSnapshot(lines.join("\n"), false);
    assert.deepEqual([[...alive.keys()], [...failed]], [["a", "c"], [["b", "10.0.0.2:1"]]]);
    assert.equal(parseSerfSnapshot([...lines, "not-alive: b"].join("\n"), false).failed.size, 0);
    assert.equal(parseSerfSnapshot([...lines, "leave"].join("\n"), false).failed.size, 0);
  });

  it("yields no members after a leave unless rejoin_after_leave is set", () => {
    assert.equal(parseSerfSnapshot(`${text}\nleave\n`, false).alive.size, 0);
    assert.equal(parseSerfSnapshot(`${text}\nleave\n`, true).alive.size, 1);
  });
});

describe("user events", () => {
  it("are delivered in firing order when they share a datagram, regardless of length", async () => {
    await using a = await startTestMember({ name: "a", bind: "127.0.0.1:0" });
    await using b = await startTestMember({ name: "b", bind: "127.0.0.1:0" });
    await a.gossip.join([b.gossip.address]);
    const names = ["one", "two", "a rather long one", "three", "four", "five"];

    for (const name of names) a.gossip.fireEvent(name, Buffer.from("x"));

    await until("all events have arrived", () => b.events.length === names.length);
    assert.deepEqual(
      b.events.map(({ name }) => name),
      names,
    );
  });
});

describe("the gossip keyring", () => {
  it("persists changes and refuses to remove the primary key", async (t) => {
    const directory = createTempDirectory("keys");
    t.after(() => removeDirectory(directory));
    await using own = await startTestMember({ name: "files", bind: "127.0.0.1:0" });
    const { files } = own.platform;
    const file = join(directory, "serf", "local.keyring");
    const [a, b] = [Buffer.alloc(16, 1), Buffer.alloc(32, 2)];
    const keys =
      (await loadInitialGossipKeys(files, { path: file, encrypt: a.toString("base64") })) ?? [];
    const keyring = new Keyring({ keys, file }, { files, nonce: () => new Uint8Array(12) });
    assert.match((await keyring.change("use", b)) ?? "", /not in the keyring/);
    assert.equal(await keyring.change("install", b), undefined);
    assert.equal(await keyring.change("use", b), undefined);
    assert.match((await keyring.change("remove", b)) ?? "", /primary/);
    assert.match((await keyring.change("install", Buffer.alloc(5))) ?? "", /16, 24 or 32/);
    const stored = await loadInitialGossipKeys(files, {
      path: file,
      encrypt: "ignored once there is a file",
    });
    assert.deepEqual(
      stored?.map((key) => Buffer.from(key).toString("base64")),
      [b, a].map((key) => key.toString("base64")),
    );
    await assert.rejects(loadInitialGossipKeys(files, { encrypt: "c2hvcnQ=" }), {
      code: "bad-request",
    });
    assert.match(
      (await new Keyring(undefined, { files, nonce: () => a }).change("install", a)) ?? "",
      /not enabled/,
    );
  });
});

describe("a pool of Kvorum members", () => {
  it("rejects oversized and invalid input", async () => {
    await using own = await startTestMember({ name: "own", bind: "127.0.0.1:0" });
    const { gossip } = own;
    assert.throws(() => gossip.fireEvent("e", Buffer.alloc(512)), { code: "bad-request" });
    assert.throws(() => gossip.setTags(new Map([["k", "v".repeat(600)]])), { code: "bad-request" });
    await assert.rejects(gossip.keys.list({ relayFactor: 6 }), { code: "bad-request" });
    await assert.rejects(startTestMember({ name: "own", bind: gossip.address }), {
      code: "unavailable",
    });
    await assert.rejects(startTestMember({ name: "x", bind: "0.0.0.0:0" }), {
      code: "bad-request",
    });
    await assert.rejects(
      startTestMember({ name: "x", bind: "127.0.0.1:0", encryption: { keys: [Buffer.alloc(3)] } }),
      { code: "bad-request" },
    );
    const result = await gossip.join(["127.0.0.1:1", "no such host.invalid"]);
    assert.deepEqual([result.joined, result.errors.length], [0, 2]);
    assert.equal(gossip.stats()["members"], "1");
  });

  it("logs a name conflict, and frees the name when its holder fails [slow]", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    const loop = await freeLoopback();
    await using one = await startTestMember({ name: "one", bind: `${loop}.1:8301` });
    await using two = await startTestMember({ name: "two", bind: `${loop}.2:8301` });
    await two.gossip.join([`${loop}.1`]);

    await using twin = await startTestMember({
      name: "two",
      bind: `${loop}.3:8301`,
    });
    await twin.gossip.join([`${loop}.1`]);
    await until("the conflict is reported", () =>
      one.log.some(
        (line) => line.includes("kvorum force-leave two") && line.includes(`${loop}.3:8301`),
      ),
    );
    assert.equal(one.gossip.member("two")?.ip, `${loop}.2`);
    await twin[Symbol.asyncDispose]();

    await two[Symbol.asyncDispose](); // This stops the member without a graceful leave.
    await until("two has failed", () => getMemberStatus(one, "two") === "failed", 60_000);
    assert.equal(one.gossip.accusations().length, 0);
    await using replacement = await startTestMember({ name: "two", bind: `${loop}.4:8301` });
    await replacement.gossip.join([`${loop}.1`]);
    await until(
      "the replacement has the name",
      () => one.gossip.member("two")?.ip === `${loop}.4` && getMemberStatus(one, "two") === "alive",
    );
  });

  it("supports mixed plaintext and encrypted members during migration", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    const loop = await freeLoopback();
    const key = Buffer.alloc(16, 5);
    await using plain = await startTestMember({ name: "plain", bind: `${loop}.1:8301` });
    await using half = await startTestMember({
      name: "half",
      bind: `${loop}.2:8301`,
      encryption: { keys: [key], verifyIncoming: false, verifyOutgoing: false },
    });
    await using full = await startTestMember({
      name: "full",
      bind: `${loop}.3:8301`,
      encryption: { keys: [key], verifyIncoming: false },
    });
    assert.equal((await half.gossip.join([plain.gossip.address])).joined, 1);
    assert.equal((await full.gossip.join([half.gossip.address])).joined, 1);
    full.gossip.fireEvent("sealed", Buffer.from("x"));
    await until("half receives the encrypted event", () => half.events.length === 1);
    half.gossip.fireEvent("plain", Buffer.from("x"));
    await until(
      "both receive the plaintext event",
      () =>
        plain.events.some(({ name }) => name === "plain") &&
        full.events.some(({ name }) => name === "plain"),
    );
  });
});
