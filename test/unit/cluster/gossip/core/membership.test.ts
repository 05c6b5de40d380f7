import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  DatagramMessage,
  GossipTiming,
  PushPullNode,
} from "../../../../../src/cluster/gossip/core/index.ts";
import { INCARNATION_MAX, MEMBERS_MAX } from "../../../../../src/cluster/gossip/core/limits.ts";
import { alive, dead, entry, suspect, TestNode } from "./node.ts";

const left = (node: string, incarnation = 5): DatagramMessage => dead(node, incarnation, node);
const OTHER_META = { meta: Uint8Array.of(1, 3) };
const OTHER_VERSIONS = { versions: Uint8Array.of(1, 5, 3, 2, 5, 4) };

/** Returns a node that sees `a` in this state at incarnation 5. */
function createNode(state: PushPullNode["state"], timing: Partial<GossipTiming> = {}): TestNode {
  const node = new TestNode("abc", timing);
  node.nowMs = 100;
  if (state === "dead") node.declareDead("a");
  else if (state !== "alive") node.receive({ suspect, left }[state]("a"));
  node.takeBroadcasts();
  return node;
}

describe("gossip precedence (SWIM §4.2)", () => {
  const MESSAGES = { alive, suspect, dead, left };
  for (const [state, kind, incarnation, effects] of [
    ["alive", "alive", 6, []],
    ["alive", "suspect", 5, ["suspected a"]],
    ["alive", "suspect", 6, ["suspected a"]],
    ["alive", "left", 6, ["leave a"]],
    ["suspect", "alive", 6, []],
    ["suspect", "left", 5, ["leave a"]],
    ["dead", "alive", 6, ["join a"]],
    ["left", "alive", 6, ["join a"]],
  ] as const)
    it(`lets ${kind} ${incarnation} override ${state} 5, and passes it on`, () => {
      const node = createNode(state);
      const message = MESSAGES[kind]("a", incarnation);
      assert.deepEqual(node.receive(message), effects);
      assert.equal(node.status("a"), `${kind} ${incarnation}`);
      assert.deepEqual(node.takeBroadcasts(), [message]);
      assert.equal(node.core.suspects().length, kind === "suspect" ? 1 : 0);
      assert.equal(node.core.aliveCount, kind === "left" ? 3 : 4);
    });

  for (const [state, kind, incarnation] of [
    ["alive", "alive", 5],
    ["alive", "suspect", 4],
    ["alive", "dead", 4],
    ["suspect", "alive", 5],
    ["suspect", "suspect", 5],
    ["dead", "alive", 5],
    ["dead", "suspect", 6],
    ["dead", "left", 6],
    ["left", "dead", 6],
  ] as const)
    it(`ignores ${kind} ${incarnation} after ${state} 5`, () => {
      const node = createNode(state);
      assert.deepEqual(node.receive(MESSAGES[kind]("a", incarnation)), []);
      assert.deepEqual([node.status("a"), node.core.queued], [`${state} 5`, 0]);
    });

  it("ignores accusations of an unknown member", () => {
    const node = new TestNode("a");
    assert.deepEqual(node.receive(suspect("z"), dead("z")), []);
    assert.deepEqual(node.step({ kind: "declare-dead", name: "z" }), []);
    assert.deepEqual([node.core.size, node.core.oldMessages], [2, 2]);
  });

  it("handles a refutation before a suspicion in the same datagram", () => {
    assert.deepEqual(new TestNode("a").receive(suspect("a"), alive("a", 6)), []);
  });
});

describe("an alive message", () => {
  it("updates the metadata and versions, but not the time of the last state change", () => {
    const node = createNode("alive");
    assert.deepEqual(node.receive(alive("a", 6, { ...OTHER_META, ...OTHER_VERSIONS })), [
      "update a",
    ]);
    const { meta, versions, sinceMs } = node.core.member("a") ?? {};
    assert.deepEqual({ meta, versions, sinceMs }, { ...OTHER_META, ...OTHER_VERSIONS, sinceMs: 0 });
  });

  it("is ignored without a name, an address or a valid range of versions", () => {
    const node = new TestNode("");
    const versions = [
      [1, 5, 2, 2, 5],
      [0, 5, 2, 2, 5, 4],
      [3, 2, 2, 2, 5, 4],
    ];
    for (const fields of [
      { node: "" },
      { addr: undefined },
      { addr: new Uint8Array(5) },
      { versions: undefined },
      ...versions.map((bytes) => ({ versions: Uint8Array.from(bytes) })),
    ])
      assert.deepEqual(node.receive(alive("a", 1, fields)), []);
  });

  it("may have an IPv6 address, a single version and the pool's default port", () => {
    const node = new TestNode("");
    const fields = { addr: new Uint8Array(16), versions: new Uint8Array(6).fill(2), port: 0 };
    assert.deepEqual(node.receive(alive("a", 1, fields)), ["join a"]);
    assert.equal(node.core.member("a")?.port, node.core.member("s")?.port);
  });

  it("is refused if the admission check objects", () => {
    const node = new TestNode("", {}, { refuse: () => "wrong datacenter" });
    assert.deepEqual([node.receive(alive("a", 1)), node.core.size], [["refused a"], 1]);
  });

  it("adds no member to a full table, but still updates known members [slow]", () => {
    const known = Array.from({ length: MEMBERS_MAX - 2 }, (_, at) => entry(`n${at}`));
    const node = new TestNode("", {}, { known });
    const effects = node.receive(alive("a", 1), alive("b", 1), alive("a", 2, OTHER_META));
    assert.deepEqual(effects, ["join a", "refused b", "update a"]);
  });

  for (const [state, reclaimMs, elapsedMs, effect] of [
    ["alive", 10, 11, "conflict"],
    ["dead", 10, 10, "conflict"],
    ["dead", 10, 11, "join a"],
    ["dead", 0, 11, "conflict"],
    ["left", 0, 0, "join a"],
  ] as const)
    it(`from a new address gives "${effect}" after ${elapsedMs} of ${reclaimMs} ms as ${state}`, () => {
      for (const moved of [{ port: 9 }, { addr: Uint8Array.of(10, 0, 0, 2) }]) {
        const node = createNode(state, { reclaimMs });
        node.nowMs += elapsedMs;
        assert.deepEqual(node.receive(alive("a", 1, moved)), [effect]);
        const { addr, port } = entry("a", effect === "conflict" ? {} : moved);
        assert.deepEqual([node.core.member("a")?.ip, node.core.member("a")?.port], [addr, port]);
      }
    });

  for (const [when, waitMs, isRefuted, effects] of [
    ["just before the holder fails", 0, false, ["leave a", "join a"]],
    ["long before the holder fails", 3_600_000, false, ["leave a"]],
    ["before the holder shows that it is alive", 0, true, ["leave a"]],
  ] as const)
    it(`from a new address gives "${effects}" if it came ${when}`, () => {
      const node = createNode("alive", { reclaimMs: 1, plainSwim: true });
      assert.deepEqual(node.receive(alive("a", 1, { port: 9 })), ["conflict"]);
      if (isRefuted) node.receive(alive("a", 100));
      node.nowMs += waitMs;
      assert.deepEqual(node.receive(dead("a", 100)), effects);
      assert.equal(node.core.member("a")?.port === 9, effects.length === 2);
    });
});

describe("a node's own membership", () => {
  it("is announced at startup and after a change of metadata", () => {
    const node = new TestNode("a");
    assert.deepEqual(node.sent.at(-1), alive("s", 5));
    assert.deepEqual(node.step({ kind: "update-meta", ...OTHER_META }), ["update s"]);
    assert.deepEqual(node.takeBroadcasts(), [alive("s", 6, OTHER_META)]);
  });

  it("is defended against each false claim with a higher incarnation", () => {
    for (const [claim, incarnation] of [
      [suspect("s"), 6],
      [dead("s", 8), 9],
      [alive("s", 6), 7],
      [alive("s", 5, OTHER_META), 6],
      [alive("s", 5, OTHER_VERSIONS), 6],
      [dead("s", INCARNATION_MAX), INCARNATION_MAX],
    ] as const) {
      const node = new TestNode("a");
      assert.deepEqual(node.receive(claim), ["refuted s"]);
      assert.deepEqual(node.takeBroadcasts(), [alive("s", incarnation)]);
      assert.equal(node.core.healthScore, 1);
    }
  });

  it("needs no defense against an echo or an old claim", () => {
    assert.deepEqual(new TestNode("a").receive(alive("s", 5), alive("s", 4), suspect("s", 4)), []);
  });

  it("ends once, when the leave has been sent, and is then no longer defended", () => {
    const node = new TestNode("a");
    assert.deepEqual(node.step({ kind: "leave" }), ["leave s"]);
    assert.deepEqual(node.step({ kind: "leave" }), []);
    assert.deepEqual(node.tick(1), ["left", "dead to a (crc)"]);
    assert.deepEqual(node.sent, [left("s")]);
    assert.equal(node.core.quietDueMs, 30_000);
    assert.deepEqual(node.receive(alive("s", 9), dead("s", 9), alive("b", 1)), ["join b"]);
    node.step({ kind: "forget", name: "s" });
    assert.equal(node.status("s"), "left 5");
  });

  it("completes a leave immediately if there are no live peers", () => {
    assert.deepEqual(new TestNode("").step({ kind: "leave" }), ["leave s", "left"]);
  });
});

describe("a suspicion (Lifeguard §IV-B)", () => {
  function assertDiesAt(node: TestNode, deadlineMs: number): void {
    node.tick(deadlineMs - 500);
    assert.ok(!node.tick(deadlineMs - 1).includes("leave a"));
    assert.equal(node.core.dueMs, deadlineMs);
    assert.ok(node.tick(deadlineMs).includes("leave a"));
  }

  it("lasts the maximum time without confirmations", () => {
    assertDiesAt(createNode("suspect"), 24_100);
    assertDiesAt(createNode("suspect", { suspicionMult: 3 }), 18_100);
  });

  it("lasts the minimum time in plain SWIM", () => {
    assertDiesAt(createNode("suspect", { plainSwim: true }), 4100);
  });

  it("passes on each confirmation once, until it has enough", () => {
    const node = createNode("suspect");
    const effects = [..."bbcd"].map((from) => node.receive(suspect("a", 5, from)));
    assert.deepEqual(effects, [["confirmed a"], [], ["confirmed a"], []]);
    assert.deepEqual(node.takeBroadcasts(), [suspect("a", 5, "c")]);
    assertDiesAt(node, 4100);
  });

  it("does not count the time of a local stall", () => {
    const [unconfirmed, confirmed] = [createNode("suspect"), createNode("suspect")];
    for (const node of [unconfirmed, confirmed]) node.step({ kind: "stalled", ms: 1000 });
    confirmed.receive(suspect("a", 5, "b"));
    assertDiesAt(unconfirmed, 25_100);
    assertDiesAt(confirmed, 12_481);
  });
});

describe("a final probe", () => {
  /** Returns a node that starts to probe `a` at 100 ms, and the probe's sequence number. */
  function reportDead(): { node: TestNode; seqNo: number } {
    const node = createNode("alive");
    assert.deepEqual(node.receive(dead("a")), ["suspected a", "held-back a"]);
    assert.deepEqual(node.takeBroadcasts(), [suspect("a")]);
    assert.deepEqual(node.tick(100).slice(0, 3).sort(), [
      "indirect-ping to b",
      "indirect-ping to c",
      "ping+suspect to a (crc)",
    ]);
    const [first] = node.sent;
    assert.ok(first?.kind === "ping");
    return { node, seqNo: first.seqNo };
  }

  it("confirms another node's dead message after the probe timeout", () => {
    const { node } = reportDead();
    assert.ok(!node.tick(599).includes("leave a"));
    assert.ok(node.tick(600).includes("leave a"));
  });

  it("keeps a member that responds or refutes", () => {
    for (const refutes of [false, true]) {
      const { node, seqNo } = reportDead();
      node.receive(refutes ? alive("a", 6) : { kind: "ack", seqNo, payload: undefined });
      node.tick(600);
      assert.equal(node.core.member("a")?.state, "alive");
    }
  });

  it("does not count the time of a local stall", () => {
    const { node } = reportDead();
    node.step({ kind: "stalled", ms: 1_000 });
    assert.ok(!node.tick(1_599).includes("leave a"));
    assert.ok(node.tick(1_600).includes("leave a"));
  });

  it("does not start for a dead message about an earlier incarnation", () => {
    const node = createNode("suspect");
    node.receive(dead("a", 4));
    for (const nowMs of [100, 600]) node.tick(nowMs);
    assert.equal(node.status("a"), "suspect 5");
  });

  it("lets another machine take the name meanwhile", () => {
    const { node } = reportDead();
    assert.deepEqual(node.receive(alive("a", 1, { port: 9 })), ["leave a", "join a"]);
    assert.ok(!node.tick(600).includes("leave a"));
  });

  it("also accepts a response over TCP if the caller requested the probe", () => {
    const node = createNode("dead");
    const target = node.core.member("a") ?? assert.fail();
    node.step({ kind: "probe", target });
    const request = node.effects.find((effect) => effect.kind === "stream-ping") ?? assert.fail();
    node.step({ kind: "stream-ack", seqNo: request.ping.seqNo });
    assert.deepEqual(node.effects, [{ kind: "probed", target, isReachable: true }]);
  });
});

describe("a push/pull", () => {
  const merge = (node: TestNode, nodes: PushPullNode[], join = false): string[] =>
    node.step({ kind: "merge", join, nodes });

  it("adopts joins and departures, but only suspects the peer's dead members", () => {
    const nodes = [entry("a", { state: "left" }), entry("b", { state: "dead" }), entry("c")];
    assert.deepEqual(merge(new TestNode("ab"), nodes), ["leave a", "suspected b", "join c"]);
  });

  it("refuses a whole join because of a live member, but not because of a former one", () => {
    const node = new TestNode(
      "",
      {},
      { refuse: ({ port }) => (port === 9 ? "foreign" : undefined) },
    );
    const nodes = [entry("a"), entry("b", { port: 9 })];
    assert.deepEqual(merge(node, nodes, true), ["merge-refused b"]);
    assert.deepEqual(merge(node, nodes), ["join a", "refused b"]);
    for (const state of ["left", "dead"] as const)
      assert.deepEqual(merge(node, [entry("b", { port: 9, state })], true), []);
  });

  it("refuses a join if the check of the whole list objects", () => {
    const node = new TestNode("", {}, { refuseList: () => "another cluster" });
    assert.deepEqual(merge(node, [entry("a")], true), ["merge-refused a"]);
  });

  it("requires that all live members support each member's versions", () => {
    const findConflict = (bytes: number[], state: "alive" | "dead" = "alive"): string => {
      const node = new TestNode("");
      merge(node, [entry("a", { versions: Uint8Array.from(bytes), state })]);
      return node.effects.find((effect) => effect.kind === "merge-refused")?.reason ?? "";
    };
    assert.equal(findConflict([2, 2, 2, 4, 4, 4]), "");
    assert.equal(findConflict([3, 5, 3, 2, 5, 4], "dead"), "");
    assert.match(findConflict([3, 5, 3, 2, 5, 4]), /^memberlist version 2 .* 3 to 5$/);
    assert.match(findConflict([1, 5, 2, 2, 6, 6]), /^Serf version 6 .* 2 to 5$/);
  });

  it("sends each member's current entry, and reuses unchanged ones", () => {
    const node = new TestNode("a");
    const read = (): unknown => node.core.localState().find(({ name }) => name === "a");
    assert.equal(read(), read());
    node.receive(alive("a", 6));
    assert.deepEqual(read(), entry("a", { incarnation: 6 }));
    let fields = {};
    for (const change of [{ port: 9 }, { addr: new Uint8Array(4) }, OTHER_META, OTHER_VERSIONS]) {
      fields = { ...fields, ...change };
      // Moving away and back changes the fields without a new incarnation.
      node.receive(left("a", 6));
      node.receive(alive("a", 6, { port: 8 }), left("a", 6));
      node.receive(alive("a", 6, fields));
      assert.deepEqual(read(), entry("a", { incarnation: 6, ...fields }));
    }
    node.receive(suspect("a", 6));
    assert.deepEqual(read(), entry("a", { incarnation: 6, ...fields, state: "suspect" }));
  });

  it("starts once per interval, with a live peer", () => {
    const node = new TestNode("abc", { pushPullIntervalMs: 100 });
    node.receive(suspect("a"));
    node.declareDead("c");
    const tick = (nowMs: number): string =>
      node
        .tick(nowMs)
        .filter((line) => line.startsWith("push-pull"))
        .join();
    assert.deepEqual([99, 100, 199, 200].map(tick), ["", "push-pull b", "", "push-pull b"]);
    node.declareDead("b");
    assert.equal(tick(300), "");
  });
});

describe("the member list", () => {
  it("forgets only dead and departed members", () => {
    const node = new TestNode("abcd");
    node.declareDead("a");
    node.receive(left("b"), suspect("c"));
    for (const name of "abcdz") node.step({ kind: "forget", name });
    assert.deepEqual(
      node.core
        .members()
        .map(({ name }) => name)
        .sort(),
      ["c", "d", "s"],
    );
    assert.deepEqual([node.status("a"), node.core.aliveCount], [undefined, 3]);
  });

  it("has this node once, even if the initial members include it", () => {
    assert.equal(new TestNode("as").core.size, 2);
  });

  it("samples distinct live peers that pass a filter", () => {
    const node = new TestNode("abcd");
    node.receive(suspect("a"));
    assert.deepEqual(
      node.core
        .randomAlive(9)
        .map(({ name }) => name)
        .sort(),
      ["b", "c", "d"],
    );
    assert.equal(node.core.randomAlive(2).length, 2);
    assert.equal(node.core.randomAlive(9, ({ name }) => name === "c").length, 1);
  });
});
