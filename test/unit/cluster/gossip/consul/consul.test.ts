import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  buildClientTags,
  buildLanServerTags,
  buildWanServerTags,
  createLanMergeGuard,
  createWanMergeGuard,
  decodeUserEvent,
  encodeUserEvent,
  formatWanNodeName,
  getPoolFilePaths,
  type MergeCandidate,
  matchesUserEventFilters,
  parseServerTags,
} from "../../../../../src/cluster/gossip/index.ts";
import { decodeMessage } from "../../../../../src/cluster/gossip/wire/memberlist.ts";
import { decodeSerfMessage } from "../../../../../src/cluster/gossip/wire/serf.ts";
import messages from "../vectors/messages.json" with { type: "json" };

const SERVER = { datacenter: "dc1", id: "id-1", port: 8300 };
const node = (name: string, tags: ReadonlyMap<string, string>, gone = false): MergeCandidate => ({
  name,
  ip: "10.0.0.1",
  port: 8301,
  tags,
  gone,
});
const withTag = (
  tags: ReadonlyMap<string, string>,
  tag: string,
  value: string,
): ReadonlyMap<string, string> => new Map([...tags, [tag, value]]);

describe("Consul agent tags", () => {
  it("parse as server info only if all tags are valid", () => {
    const tags = buildLanServerTags({ ...SERVER, wanJoinPort: 8302, expect: 3 });
    const info = parseServerTags({ name: "a", ip: "10.0.0.1", tags, status: "alive" });
    assert.deepEqual(
      [info?.port, info?.wanJoinPort, info?.expect, info?.bootstrap],
      [8300, 8302, 3, false],
    );
    const wan = parseServerTags({
      name: formatWanNodeName("a", "dc1"),
      ip: "10.0.0.1",
      tags: buildWanServerTags(SERVER),
      status: "alive",
    });
    assert.deepEqual([wan?.name, wan?.wanJoinPort], ["a.dc1", undefined]);
    for (const [tag, value] of [
      ["role", "node"],
      ["port", "x"],
      ["vsn", ""],
      ["build", "one"],
      ["expect", "1.5"],
      ["raft_vsn", "q"],
      ["ft_new", "yes"],
      ["sl_x", "nowhere"],
    ] as const)
      assert.equal(
        parseServerTags({
          name: "a",
          ip: "10.0.0.1",
          tags: withTag(tags, tag, value),
          status: "alive",
        }),
        undefined,
        tag,
      );
  });

  it("determine which nodes may join each pool", () => {
    const guard = createLanMergeGuard({ datacenter: "dc1", name: "us", id: "ours" });
    const client = buildClientTags({ datacenter: "dc1", id: "theirs" });
    assert.equal(guard.refuse(node("a", client)), undefined);
    assert.equal(guard.refuse(node("bare", new Map())), undefined);
    assert.match(
      guard.refuse(node("a", buildClientTags({ datacenter: "dc2", id: "x" }))) ?? "",
      /datacenter is "dc2"/,
    );
    assert.match(guard.refuse(node("a", withTag(client, "segment", "s"))) ?? "", /segment/);
    assert.match(
      guard.refuse(node("a", withTag(client, "id", "ours"))) ?? "",
      /that of this node, "us"/,
    );
    assert.equal(guard.refuse(node("us", withTag(client, "id", "ours"))), undefined);
    assert.match(
      guard.refuseList?.([node("a", client), node("b", client)]) ?? "",
      /held by "a" and by "b"/,
    );
    assert.equal(guard.refuseList?.([node("a", client, true), node("b", client)]), undefined);
    assert.equal(
      createWanMergeGuard().refuse(
        node("a.dc2", buildWanServerTags({ ...SERVER, datacenter: "dc2" })),
      ),
      undefined,
    );
    assert.match(createWanMergeGuard().refuse(node("a", client)) ?? "", /not a server/);
  });

  it("reject a clone of a running member, but accept a renamed or replaced member", () => {
    const tags = buildClientTags({ datacenter: "dc1", id: "shared" });
    const original = { ...node("original", tags), status: "alive" };
    const pool = {
      member: (name: string) => (name === "original" ? original : undefined),
      members: () => [original],
    };
    const guard = createLanMergeGuard({
      datacenter: "dc1",
      name: "us",
      id: "ours",
      pool: () => pool as never,
    });
    const clone = { ...node("clone", tags), ip: "10.9.9.9" };
    assert.equal(guard.refuse(original), undefined);
    assert.match(guard.refuse(clone) ?? "", /in use by the running member "original"/);
    assert.equal(guard.refuse(original), undefined);
    assert.equal(guard.refuse(node("renamed", tags)), undefined);
    assert.equal(guard.refuse(original), undefined);
    original.status = "failed";
    assert.equal(guard.refuse(clone), undefined);
  });

  it("use Consul's file names for pool state", () => {
    assert.deepEqual(getPoolFilePaths("/d", "wan"), {
      snapshot: "/d/serf/remote.snapshot",
      keyring: "/d/serf/remote.keyring",
    });
  });
});

describe("Consul user events", () => {
  it("decode from a real agent's messages and round-trip", () => {
    const captured = messages.messages
      .map((each) => Buffer.from(each.hex, "hex"))
      .filter((bytes) => bytes.includes("consul:event:"));
    assert.ok(captured.length > 0);
    for (const bytes of captured) {
      const message = decodeMessage(bytes);
      const event = message.kind === "user" ? decodeSerfMessage(message.payload) : assert.fail();
      assert.ok(event.kind === "event");
      const body = decodeUserEvent({
        name: event.name,
        payload: event.payload ?? new Uint8Array(),
      });
      assert.equal(`consul:event:${body?.name}`, event.name);
      assert.match(body?.id ?? "", /^[0-9a-f-]{36}$/);
    }
    const own = {
      id: "i",
      name: "n",
      payload: Uint8Array.from([0, 255]),
      nodeFilter: "a",
      serviceFilter: "b".repeat(60),
      tagFilter: "c",
    };
    assert.deepEqual(decodeUserEvent(encodeUserEvent(own)), { ...own, version: 1 });
    assert.equal(
      decodeUserEvent({ name: "consul:new-leader", payload: Buffer.from("x") }),
      undefined,
    );
    for (const payload of [
      Uint8Array.of(),
      Uint8Array.of(0xc1),
      Uint8Array.of(0xdf, 0xff, 0xff, 0xff, 0xff),
    ])
      assert.equal(decodeUserEvent({ name: "consul:event:x", payload }), undefined);
  });

  it("match an agent by node name, service and service tag", () => {
    const agent = {
      node: "web-1",
      services: [
        { name: "web", tags: ["blue"] },
        { name: "db", tags: ["green"] },
      ],
    };
    const matches = (nodeFilter: string, serviceFilter = "", tagFilter = ""): boolean =>
      matchesUserEventFilters({ nodeFilter, serviceFilter, tagFilter }, agent);
    assert.ok(matches("") && matches("^web") && matches("", "db") && matches("", "web", "bl.e"));
    assert.ok(
      !matches("^db") &&
        !matches("", "nothing") &&
        !matches("", "web", "green") &&
        !matches("(") &&
        !matches("", "(") &&
        !matches("", "web", "("),
    );
  });
});
