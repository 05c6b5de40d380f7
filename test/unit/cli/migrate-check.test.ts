import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { describe, it } from "node:test";
import { asLogIndex, asTerm } from "../../../src/lib/util/ids.ts";
import { writeArchive } from "../../../src/server/snapshot-archive/index.ts";
import { encodeState, type TestRecord } from "../server/consul-snapshot/records.ts";
import { kvorum, type Outcome, ScriptedAgent } from "./support.ts";

const INDEXES = { CreateIndex: 5, ModifyIndex: 7 };
const NODE = { Node: "s1", Address: "127.0.0.1", PeerName: "", ...INDEXES };
const SERF_CHECK = { Node: "s1", CheckID: "serfHealth", Status: "passing", ...INDEXES };
const KEY = { Key: "a", Flags: 0, LockIndex: 0, ...INDEXES };
const POLICY = {
  ID: "00000000-0000-0000-0000-000000000001",
  Name: "global-management",
  ...INDEXES,
};
const RULES =
  'acl = "write" mesh = "write" peering = "write" identity_prefix "" { policy = "write" }';
const PREFIX_RULES = ["key", "node", "service", "session", "query"].map(
  (kind) => `${kind}_prefix "" { policy = "write" }`,
);

/** A datacenter in the form of Consul 1.14 and later, whose mesh is enabled but unused. */
const RECORDS: readonly TestRecord[] = [
  [33, { IsCounter: true }],
  [0, { ...NODE, NodeMeta: { "consul-version": "2.1.0" }, Locality: { Region: "eu" } }],
  [0, { ...NODE, Service: { ID: "consul", Service: "consul", Connect: { Native: false } } }],
  [0, { ...NODE, Check: { ...SERF_CHECK, Interval: "", ExposedPort: 0 } }],
  [19, { ...POLICY, Rules: [RULES, ...PREFIX_RULES].join("\n") }],
  [2, { ...KEY, Value: "1" }],
  ...[13, 14, 15, 29, 30, 31].map((type) => [type, {}] as const),
];
const RESPONSES = {
  "acl/policies": [POLICY],
  "agent/members": [
    { Name: "s1", Status: 1, Tags: { role: "consul" } },
    { Name: "c1", Status: 1, Tags: { role: "node" } },
  ],
  "catalog/datacenters": ["dc1"],
  "internal/ui/nodes": [{ ...NODE, Checks: [SERF_CHECK] }],
  "kv/": [{ ...KEY, Value: btoa("1") }],
};

interface SiteChanges {
  readonly records?: readonly TestRecord[];
  readonly responses?: Readonly<Record<string, unknown>>;
}

/** Runs the command against a mock of Consul, and asserts that it only reads. */
async function check(
  { records = [], responses }: SiteChanges,
  ...flags: string[]
): Promise<Outcome> {
  const state = encodeState([...RECORDS, ...records]);
  const index = asLogIndex(50);
  const meta = {
    index,
    term: asTerm(2),
    configuration: { servers: [] },
    configurationIndex: index,
  };
  const snapshot = await buffer(
    writeArchive({
      meta,
      id: "2-50-1",
      sizeBytes: state.length,
      chunks: [state],
      isConsulFormat: true,
    }),
  );
  const bodies: Readonly<Record<string, unknown>> = { ...RESPONSES, ...responses };
  const methods = new Set<unknown>();
  await using server = createServer(({ method, url = "" }, response) => {
    methods.add(method);
    const path = url.replace(/^\/v1\/|\?.*/g, "");
    response.writeHead(200, { "X-Consul-Index": 50, Connection: "close" });
    response.end(path === "snapshot" ? snapshot : JSON.stringify(bodies[path] ?? []));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `-http-addr=127.0.0.1:${(server.address() as AddressInfo).port}`;
  const outcome = await kvorum(["migrate", "check", address, "-max-pause=5m", ...flags]);
  assert.deepEqual([[...methods], outcome.err], [["GET"], ""]);
  return outcome;
}

describe("migrate check [slow]", () => {
  it("passes a datacenter whose mesh is enabled but unused", async () => {
    const { code, out } = await check({});
    assert.match(out, /^Skipped 1 ConnectCA .*^No problems found/ms);
    assert.equal(code, 0);
  });

  it("reports losses by kind, and does not compare the rows of peers", async () => {
    const node = { ...NODE, Node: "far", PeerName: "other" };
    const query = { ID: "q", Name: "q", Service: { Service: "db", Peer: "other" }, ...INDEXES };
    const Service = { ID: "gateway", Service: "gateway", Kind: "mesh-gateway" };
    const site: SiteChanges = {
      records: [
        [0, node],
        [7, query],
        [0, { ...NODE, Service }],
        [99, {}],
      ],
      responses: { "internal/ui/nodes": [node], query: [query] },
    };
    const refused = await check(site, "-accept-loss=peering");
    assert.match(refused.out, /^Problem: 1 instance.*^Warning: .* -accept-loss=mesh,other$/ms);
    assert.equal(refused.code, 2);
    const accepted = await check(site, "-accept-loss=peering, Mesh", "-accept-loss=other");
    assert.equal(accepted.code, 0, accepted.out);
  });

  it("reports objects and keys that differ in the copy", async () => {
    const responses = {
      "acl/auth-methods": [{ Name: "second", ...INDEXES }],
      "kv/": [{ ...KEY, Value: btoa("2") }],
    };
    const { code, out } = await check({ responses });
    assert.match(out, /Problem: The copy differs.*: auth method second \(index 7\), keys\./);
    assert.equal(code, 2);
  });

  it("ignores keys that clients write or delete during the copy", async () => {
    const { code, out } = await check({
      responses: { "kv/": [{ ...KEY, Key: "b", ModifyIndex: 51 }] },
    });
    assert.equal(code, 0, out);
  });

  it("reports failed agents, other datacenters and a pause above its limit", async () => {
    const responses = {
      "agent/members": [{ Name: "c1", Status: 4 }],
      "catalog/datacenters": ["dc1", "dc2"],
    };
    const { code, out } = await check({ responses }, "-max-pause=1ms");
    assert.match(out, /Problem: Agent "c1".*Problem: .*dc1, dc2.*Problem: .*-max-pause/s);
    assert.equal(code, 2);
  });
});

describe("migrate check", () => {
  it("names the cause if the token may not read the snapshot", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/snapshot", status: 403, answer: "Permission denied" },
    ]);
    const { code, err } = await kvorum(["migrate", "check", `-http-addr=${agent.address}`]);
    assert.equal(code, 1);
    assert.match(err, /403 .*Permission denied/);
  });

  it("lists the kinds of loss if one is misspelled", async () => {
    await using agent = await ScriptedAgent.start([]);
    const { err } = await kvorum(["migrate", "check", "-accept-loss=peers"], { env: agent.env });
    assert.match(err, /Unknown kind of loss "peers"\. Use .*peering/);
  });
});
