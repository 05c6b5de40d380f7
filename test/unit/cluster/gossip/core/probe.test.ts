import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  DatagramMessage,
  GossipTiming,
  IndirectPing,
  PushPullNode,
} from "../../../../../src/cluster/gossip/core/index.ts";
import { addressOf, alive, dead, entry, ping, suspect, TestNode } from "./node.ts";

const ack = (seqNo: number, payload?: Uint8Array): DatagramMessage => ({
  kind: "ack",
  seqNo,
  payload,
});
const nack = (seqNo: number): DatagramMessage => ({ kind: "nack", seqNo });
const speaking = (max: number): Pick<PushPullNode, "versions"> => ({
  versions: Uint8Array.of(1, max, 2, 2, 5, 4),
});
const COORDINATE = Uint8Array.of(1);
const NO_GOSSIP = { gossipIntervalMs: 1e6 };

/** Returns a node that sent probe 1 to `a` at 1 ms, and has had health score 1 since. */
function startProbe(helpers = "", timing: Partial<GossipTiming> = {}): TestNode {
  const node = new TestNode("a", { ...NO_GOSSIP, ...timing });
  assert.deepEqual([node.tick(0), node.tick(1)], [[], ["ping to a"]]);
  node.receive(suspect("s"), ...[...helpers].map((name) => alive(name, 5)));
  node.takeBroadcasts();
  return node;
}

describe("a gossip probe (SWIM §4.1)", () => {
  it("ends with its own ack, which measures the round trip and improves the health score", () => {
    const node = startProbe();
    node.nowMs = 31;
    assert.deepEqual(node.receive(ack(2, COORDINATE)), []);
    node.receive(ack(1, COORDINATE), ack(1, COORDINATE));
    assert.deepEqual(node.effects, [
      { kind: "round-trip", name: "a", rttMs: 30, payload: COORDINATE },
    ]);
    assert.deepEqual([node.core.healthScore, node.core.dueMs], [0, 1001]);
    assert.deepEqual([node.tick(1000), node.tick(1001)], [[], ["ping to a"]]);
    assert.deepEqual(node.sent, [ping("s", { seqNo: 2, node: "a" })]);
    assert.deepEqual(node.receive(ack(2)), ["round-trip a"]);
  });

  it("asks live helpers and tries TCP after the timeout, then suspects the member", () => {
    const node = startProbe("bc");
    node.declareDead("c");
    node.takeBroadcasts();
    assert.deepEqual([node.tick(500), node.core.dueMs], [[], 501]);
    assert.deepEqual(node.tick(501), ["indirect-ping to b", "stream-ping"]);
    assert.deepEqual([node.tick(1000), node.core.dueMs], [[], 1001]);
    assert.deepEqual(node.tick(1001).slice(0, 2), ["probe-failed a", "suspected a"]);
  });

  it("accepts a relayed ack until the deadline, without measuring it", () => {
    for (const [nowMs, status] of [
      [1001, "alive 5"],
      [1002, "suspect 5"],
    ] as const) {
      const node = startProbe("b");
      node.tick(501);
      node.nowMs = nowMs;
      assert.deepEqual(node.receive(ack(1, COORDINATE)), []);
      node.tick(nowMs);
      assert.equal(node.status("a"), status);
    }
  });

  it("succeeds if its own TCP ping is acknowledged", () => {
    for (const [seqNo, note, score] of [
      [1, "only-stream-works a", 0],
      [2, "probe-failed a", 2],
    ] as const) {
      const node = startProbe();
      node.tick(501);
      node.step({ kind: "stream-ack", seqNo });
      assert.deepEqual([node.tick(1001)[0], node.core.healthScore], [note, score]);
    }
  });

  it("worsens the health score by the number of missing nacks (Lifeguard §III-A)", () => {
    const scores = [[], [2], [1], [1, 1], [1, 1, 1]].map((seqNos) => {
      const node = startProbe("bc");
      node.tick(501);
      node.receive(...seqNos.map(nack));
      node.tick(1001);
      return node.core.healthScore;
    });
    assert.deepEqual(scores, [3, 3, 2, 1, 1]);
  });

  it("uses TCP from protocol version 3, and nacks from version 4", () => {
    for (const version of [2, 3, 4]) {
      const node = startProbe();
      node.receive(...[..."abc"].map((name) => alive(name, 6, speaking(version))));
      assert.equal(node.tick(501).includes("stream-ping"), version >= 3);
      assert.equal(
        node.sent.find((message) => message.kind === "indirect-ping")?.nack,
        version >= 4,
      );
      node.tick(1001);
      assert.equal(node.core.healthScore, version >= 4 ? 3 : 2);
    }
  });

  it("tells a suspect of the suspicion, and waits longer on an unhealthy node", () => {
    const node = startProbe("", { suspicionMult: 5 });
    node.receive(suspect("a"));
    node.takeBroadcasts();
    assert.equal(node.tick(1001).at(-1), "ping+suspect to a (crc)");
    assert.deepEqual([node.tick(2001), node.core.dueMs], [["stream-ping"], 4001]);
    node.nowMs = 3000;
    node.receive(ack(2));
    assert.equal(node.core.dueMs, 3000);
  });

  it("uses none of Lifeguard in plain SWIM", () => {
    const node = startProbe("b", { plainSwim: true });
    assert.deepEqual(node.step({ kind: "stalled", ms: 300 }), []);
    node.tick(501);
    assert.equal(node.sent.find((message) => message.kind === "indirect-ping")?.nack, false);
    node.receive(suspect("a"));
    node.declareDead("b");
    node.takeBroadcasts();
    assert.deepEqual([node.tick(1001).at(-1), node.core.healthScore], ["ping to a", 0]);
  });

  it("is extended by a local stall, which worsens the health score once per interval", () => {
    const node = startProbe();
    assert.deepEqual(node.step({ kind: "stalled", ms: 300 }), ["degraded s"]);
    assert.deepEqual(
      [node.core.dueMs, node.tick(801), node.core.dueMs],
      [801, ["stream-ping"], 1301],
    );
    for (const [nowMs, score] of [
      [1000, 2],
      [1001, 3],
    ] as const) {
      node.nowMs = nowMs;
      node.step({ kind: "stalled", ms: 1 });
      assert.equal(node.core.healthScore, score);
    }
  });

  it("skips former members, and drops the dead ones after a while", () => {
    for (const [nowMs, status] of [
      [30_100, "dead 5"],
      [30_101, undefined],
    ] as const) {
      const node = new TestNode("ab");
      node.nowMs = 100;
      node.declareDead("a");
      node.receive(dead("b", 5, "b"));
      node.takeBroadcasts();
      assert.deepEqual(
        [node.tick(nowMs), node.status("a"), node.status("b")],
        [[], status, "left 5"],
      );
    }
  });
});

describe("a probe by another member", () => {
  function request(fields: Partial<IndirectPing> = {}): IndirectPing {
    const { ip: target, port } = addressOf("b");
    return { ...ping("a"), kind: "indirect-ping", node: "b", target, port, nack: true, ...fields };
  }

  it("is acknowledged unless it names another node", () => {
    const replies = ["s", "", "b"].map((node) => new TestNode("").receive(ping("a", { node })));
    assert.deepEqual(replies, [["ack to a"], ["ack to a"], []]);
  });

  it("is answered at the datagram's source if it has no complete reply address", () => {
    for (const fields of [{ sourceAddr: undefined }, { sourcePort: 0 }]) {
      const effects = new TestNode("").receive(ping("a", fields), request(fields), ack(1));
      assert.deepEqual(effects, ["ack to x", "ping to b", "ack to x"]);
    }
  });

  it("is relayed, and its ack returned once with the original sequence number", () => {
    const node = new TestNode("");
    assert.deepEqual(node.receive(request(), ack(1), ack(1)), ["ping to b", "ack to a"]);
    assert.deepEqual(node.sent.at(-1), ack(77));
    assert.deepEqual(node.receive(request({ target: undefined }), request({ port: 0 })), [
      "ping to s",
    ]);
  });

  it("gets one nack after the timeout, if it asked for one", () => {
    const node = new TestNode("", NO_GOSSIP);
    node.receive(request(), request({ nack: false }));
    assert.deepEqual([node.tick(499), node.core.dueMs], [[], 500]);
    assert.deepEqual([node.tick(500), node.tick(501)], [["nack to a"], []]);
  });

  it("is dropped while 1024 others are being relayed", () => {
    assert.equal(new TestNode("").receive(...Array(1025).fill(request())).length, 1024);
  });
});

describe("gossip dissemination", () => {
  const BUSY = { moreBroadcasts: () => [new Uint8Array(1)] };
  const gossip = (node: TestNode, nowMs: number): string[] =>
    node
      .tick(nowMs)
      .filter((line) => line.startsWith("user"))
      .sort();

  it("reaches live, suspected and recently dead members once per interval", () => {
    const known = [entry("a", speaking(4)), entry("b"), entry("c"), entry("d")];
    const node = new TestNode("", { gossipNodes: 9, gossipToTheDeadMs: 100 }, { ...BUSY, known });
    node.nowMs = 50;
    node.declareDead("c");
    node.receive(suspect("b"), dead("d", 5, "d"));
    node.takeBroadcasts();
    assert.deepEqual(gossip(node, 150), ["user to a", "user to b (crc)", "user to c (crc)"]);
    assert.deepEqual(gossip(node, 349), []);
    assert.deepEqual(gossip(node, 350), ["user to a", "user to b (crc)"]);
  });

  it("speeds up before a leave", () => {
    const node = new TestNode("");
    node.tick(1);
    node.step({ kind: "hurry" });
    assert.deepEqual([node.core.dueMs, node.tick(51), node.core.dueMs], [51, [], 101]);
  });

  it("delays each first timer by its jitter", () => {
    const random = (below: number): number => below >> 1;
    const { core } = new TestNode("", {}, { random });
    assert.deepEqual([core.dueMs, core.quietDueMs], [101, 501]);
    assert.equal(new TestNode("", { probeIntervalMs: 1e6 }, { random }).core.quietDueMs, 45_000);
  });

  it("skips rounds only without a probe, a broadcast or a suspicion", () => {
    const node = new TestNode("a");
    node.tick(1);
    assert.equal(node.core.quietDueMs, 201);
    node.receive(ack(1));
    assert.equal(node.core.quietDueMs, 1001);
    node.receive(alive("a", 6));
    assert.equal(node.core.quietDueMs, 201);
    node.receive(suspect("a", 6));
    node.takeBroadcasts();
    assert.equal(node.core.quietDueMs, 201);
  });

  it("adds broadcasts only to messages for a member at its known address", () => {
    const effects = new TestNode("a", {}, BUSY).receive(
      ping("a"),
      ping("z"),
      ping("z", { sourceNode: "a" }),
    );
    assert.deepEqual(effects, ["ack+user to a", "ack to z", "ack to z"]);
  });

  it("offers Serf the space that framing, encryption and membership leave", () => {
    const offers: number[] = [];
    const moreBroadcasts = (limitBytes: number): Uint8Array[] => {
      offers.push(limitBytes);
      return Array(200).fill(new Uint8Array(1));
    };
    const node = new TestNode(
      "a",
      { datagramBytes: 1000 },
      { moreBroadcasts, reservedBytes: () => 100 },
    );
    assert.equal(node.tick(1).at(-1)?.split("+").length, 125);
    // An ack with the first announcement, a ping, and a round of gossip.
    assert.deepEqual(offers, [898 - 24, 898 - 12, 898]);
  });

  it("hands the user messages of a datagram to Serf together", () => {
    const node = new TestNode("a");
    const user = { kind: "user", payload: COORDINATE } as const;
    node.receive(user, alive("a", 5), user);
    assert.deepEqual(node.effects, [{ kind: "user", payloads: [COORDINATE, COORDINATE] }]);
  });
});
