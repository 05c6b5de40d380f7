import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { bytes, Harness, member } from "./serf-harness.ts";

describe("SerfCore: members", () => {
  it("marks a down member as left after a leave intent and as failed otherwise", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.member("join", member("b"));
    harness.receive({ kind: "leave", ltime: 5n, node: "b", prune: false });
    assert.equal(harness.status("b"), "leaving");
    const changes = [
      ...harness.member("leave", member("a", "dead")),
      ...harness.member("leave", member("b", "left")),
    ].map((effect) => effect.kind === "member" && effect.change);
    assert.deepEqual(changes, ["failed", "leave"]);
    assert.deepEqual([harness.status("a"), harness.status("b")], ["failed", "left"]);
  });

  it("marks a failed member as left on force-leave, and removes it on prune", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.member("leave", member("a", "dead"));
    harness.core.step({ kind: "force-leave", node: "a", prune: false }, 0);
    assert.equal(harness.status("a"), "left");
    const effects = harness.core.step({ kind: "force-leave", node: "a", prune: true }, 0);
    assert.deepEqual(
      effects.map(({ kind }) => kind),
      ["member", "forget"],
    );
    assert.equal(harness.status("a"), undefined);
  });

  it("keeps a pruned member that is still alive, whether or not its refutation has arrived", () => {
    const harness = new Harness();
    for (const node of ["a", "b"]) {
      harness.member("join", member(node));
      harness.receive({ kind: "leave", ltime: 5n, node, prune: true });
    }
    harness.receive({ kind: "join", ltime: 6n, node: "a" });
    const asked = harness.core
      .step({ kind: "tick" }, 60_000)
      .flatMap((effect) => (effect.kind === "reconnect" ? [effect.member.name] : []));
    assert.deepEqual(
      [harness.status("a"), harness.status("b"), asked],
      ["alive", "leaving", ["b"]],
    );
  });

  it("remembers the departure of a pruned or unknown member until it joins", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.member("leave", member("a", "dead"));
    for (const node of ["a", "b"]) harness.receive({ kind: "leave", ltime: 5n, node, prune: true });
    const departed = (): readonly string[] =>
      ["a", "b", "c"].filter((name) => harness.core.hasDeparted(name));
    assert.deepEqual(departed(), ["a", "b"]);
    harness.member("join", member("a"));
    assert.deepEqual(departed(), ["b"]);
  });

  it("removes a pruned leaving member once it is down and a grace period has passed", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.core.step({ kind: "force-leave", node: "a", prune: true }, 0);
    assert.equal(harness.status("a"), "leaving");
    harness.member("leave", member("a", "left"));
    harness.nowMs = 8_000;
    harness.core.step({ kind: "tick" }, harness.nowMs);
    assert.equal(harness.status("a"), undefined);
  });

  it("buffers an intent for an unknown member until it joins", () => {
    const harness = new Harness();
    harness.receive({ kind: "leave", ltime: 7n, node: "late", prune: false });
    harness.member("join", member("late"));
    assert.equal(harness.status("late"), "leaving");
  });

  it("reports a member that is alive again after it has refuted a leave intent", () => {
    const harness = new Harness();
    harness.receive({ kind: "leave", ltime: 7n, node: "a", prune: false });
    harness.member("join", member("a"));
    const statuses = harness
      .receive({ kind: "join", ltime: 8n, node: "a" })
      .flatMap((effect) => (effect.kind === "member" ? effect.member.status : []));
    assert.deepEqual(statuses, ["alive"]);
  });

  it("drops stale intents and rebroadcasts new ones once", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.receive({ kind: "join", ltime: 9n, node: "a" });
    harness.reported();
    harness.receive({ kind: "leave", ltime: 9n, node: "a", prune: false });
    assert.equal(harness.status("a"), "alive");
    harness.receive({ kind: "leave", ltime: 10n, node: "a", prune: false });
    assert.deepEqual(
      harness.reported().filter(({ kind }) => kind === "leave"),
      [{ kind: "leave", ltime: 10n, node: "a", prune: false }],
    );
  });

  it("refutes a false leave intent about itself", () => {
    const harness = new Harness();
    harness.receive({ kind: "leave", ltime: 20n, node: "self", prune: false });
    assert.deepEqual(harness.reported(), [{ kind: "join", ltime: 21n, node: "self" }]);
    assert.equal(harness.status("self"), "alive");
  });

  it("retransmits its leave intent up to the limit", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.core.step({ kind: "leave" }, 0);
    const done: string[] = [];
    for (let round = 0; round < 4; round++)
      done.push(...harness.reported().map(({ kind }) => kind));
    assert.deepEqual(done, ["leave", "leave", "leave", "leave"]);
    assert.deepEqual(harness.reported(), []);
  });

  it("tries to reconnect to a failed member until it is reaped", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    harness.member("leave", member("a", "dead"));
    harness.nowMs = 30_000;
    assert.deepEqual(
      harness.core.step({ kind: "tick" }, harness.nowMs).map(({ kind }) => kind),
      ["reconnect"],
    );
    harness.nowMs = 115_000;
    assert.ok(
      harness.core
        .step({ kind: "tick" }, harness.nowMs)
        .some((effect) => effect.kind === "member" && effect.change === "reap"),
    );
  });

  it("reaps a failed member after the timeout that it advertises", () => {
    const harness = new Harness({ getReconnectTimeoutMs: () => 10_000 });
    harness.member("join", member("a"));
    harness.member("leave", member("a", "dead"));
    const effects = harness.core.step({ kind: "tick" }, 30_000);
    assert.ok(effects.some((effect) => effect.kind === "member" && effect.change === "reap"));
  });

  it("reconnects every 3 s after a recent failure and every 30 s after five minutes", () => {
    const harness = new Harness({ reconnectTimeoutMs: 3_600_000 });
    harness.member("join", member("a"));
    harness.nowMs = 10_000;
    harness.member("leave", member("a", "dead"));
    const tries: number[] = [];
    for (
      const last = harness.nowMs + 420_000;
      harness.nowMs < last;
      harness.nowMs = harness.core.dueMs
    )
      if (
        harness.core.step({ kind: "tick" }, harness.nowMs).some(({ kind }) => kind === "reconnect")
      )
        tries.push(harness.nowMs);
    const pauses = tries.slice(1).map((at, index) => at - (tries[index] ?? 0));
    assert.deepEqual(
      [tries[0], new Set(pauses.slice(0, 90)), new Set(pauses.slice(-3))],
      [13_000, new Set([3_000]), new Set([30_000])],
    );
  });

  it("merges a peer's departed members and Lamport clocks", () => {
    const harness = new Harness();
    harness.member("join", member("a"));
    const state = {
      kind: "state",
      ltime: 50n,
      statusLTimes: new Map([["a", 30n]]),
      leftMembers: ["a"],
      eventLTime: 60n,
      events: undefined,
      queryLTime: 70n,
    } as const;
    harness.core.step({ kind: "merge", state, ignoreOld: true }, 0);
    assert.equal(harness.status("a"), "leaving");
    assert.deepEqual(harness.core.clocks, { member: 50n, event: 60n, query: 70n });
  });
});

describe("SerfCore: events and queries", () => {
  it("delivers and rebroadcasts an event once, and drops events that are too old", () => {
    const harness = new Harness();
    const event = {
      kind: "event",
      ltime: 1000n,
      name: "deploy",
      payload: bytes("v7"),
      coalesce: false,
    } as const;
    assert.deepEqual(harness.receive(event), [{ kind: "event", event }]);
    assert.deepEqual(harness.receive(event), []);
    assert.equal(harness.reported().length, 1);
    assert.deepEqual(harness.receive({ ...event, ltime: 400n }), []);
    assert.equal(harness.receive({ ...event, name: "other" }).length, 1);
  });

  it("delivers merged events oldest first when the ring buffer has wrapped", () => {
    const harness = new Harness();
    const slots = [512n, 513n, 510n, 511n].map((ltime) => ({
      ltime,
      events: [{ name: String(ltime), payload: bytes("") }],
    }));
    const state = {
      kind: "state",
      ltime: 1n,
      statusLTimes: new Map(),
      leftMembers: [],
      eventLTime: 514n,
      events: slots,
      queryLTime: 1n,
    } as const;
    const takeBroadcasts = harness.core.step({ kind: "merge", state, ignoreOld: false }, 0);
    assert.deepEqual(
      takeBroadcasts.map((effect) => effect.kind === "event" && effect.event.name),
      ["510", "511", "512", "513"],
    );
  });

  it("assigns increasing Lamport times to outgoing events", () => {
    const harness = new Harness();
    for (const name of ["one", "two"])
      harness.core.step({ kind: "fire", name, payload: bytes(""), coalesce: false }, 0);
    assert.deepEqual(
      harness
        .reported()
        .map((message) => message.kind === "event" && message.ltime)
        .sort(),
      [1n, 2n],
    );
  });

  it("deduplicates query responses and ends the query at its deadline", () => {
    const harness = new Harness();
    const request = {
      id: 7,
      name: "load",
      payload: undefined,
      relayFactor: 0,
      timeoutMs: 3_200,
    };
    const own = harness.core.step({ kind: "ask", query: request }, 0);
    assert.deepEqual(
      own.map(({ kind }) => kind),
      ["asked"],
    );
    const response = {
      kind: "response",
      ltime: 1n,
      id: 7,
      from: "a",
      flags: 0,
      payload: bytes("0.5"),
    } as const;
    assert.equal(harness.receive(response).length, 1);
    assert.equal(harness.receive(response).length, 0);
    assert.equal(harness.receive({ ...response, flags: 1, from: "b" }).length, 0);
    assert.equal(harness.receive({ ...response, ltime: 2n, from: "b" }).length, 0);
    assert.deepEqual(harness.core.step({ kind: "tick" }, 3_200), [{ kind: "asking-done", id: 7 }]);
  });

  it("rebroadcasts every query but responds only if the filters match", () => {
    const harness = new Harness();
    const query = {
      kind: "query",
      ltime: 3n,
      id: 1,
      addr: Uint8Array.of(10, 0, 0, 2),
      port: 7946,
      sourceNode: "a",
      flags: 1,
      relayFactor: 0,
      timeoutNs: 1_000_000_000n,
      name: "q",
      payload: undefined,
    } as const;
    assert.deepEqual(harness.receive({ ...query, filters: [bytes("x")] }), []);
    assert.equal(harness.reported().length, 1);
    assert.deepEqual(
      harness.receive({ ...query, id: 2, filters: undefined }).map(({ kind }) => kind),
      ["send", "asked"],
    );
  });
});
