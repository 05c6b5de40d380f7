import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type SerfEffect,
  type SerfQueryMessage,
  sortEventsByTime,
  type UserEvent,
} from "../../../../../src/cluster/gossip/core/index.ts";
import { bytes, Harness } from "./serf-harness.ts";

const IP = Uint8Array.of(10, 0, 0, 2);
const REQUEST = { id: 1, name: "q", payload: undefined, filters: undefined, relayFactor: 0 };

function event(ltime: bigint, name = "deploy", payload = "v1"): UserEvent {
  return { kind: "event", ltime, name, payload: bytes(payload), coalesce: false };
}

function query(fields: Partial<SerfQueryMessage> = {}): SerfQueryMessage {
  const source = { addr: IP, port: 1, sourceNode: "a" };
  return { kind: "query", ...REQUEST, ...source, ltime: 5n, flags: 0, timeoutNs: 0n, ...fields };
}

const listKinds = (effects: readonly SerfEffect[]): string =>
  effects.map(({ kind }) => kind).join();

describe("Serf events", () => {
  it("are distinct if their names or payloads differ", () => {
    const harness = new Harness();
    const events = [event(1n), event(1n, "other"), event(1n, "deploy", "v2"), event(1n)];
    assert.deepEqual(
      events.map((each) => harness.receive(each).length),
      [1, 1, 1, 0],
    );
    assert.equal(harness.core.queued.events, 3);
  });

  it("and queries of the previous run are not delivered again", () => {
    const harness = new Harness({ clocks: { member: 3n, event: 5n, query: 7n } });
    assert.deepEqual(harness.core.clocks, { member: 4n, event: 6n, query: 8n });
    const messages = [event(5n), event(6n), query({ ltime: 7n }), query({ ltime: 8n })];
    assert.deepEqual(
      messages.map((each) => listKinds(harness.receive(each))),
      ["", "event", "", "asked"],
    );
    assert.deepEqual(harness.core.queued, { intents: 0, queries: 1, events: 1 });
  });

  it("reach a peer by push/pull, unless it ignores those from before its join", () => {
    const source = new Harness();
    const delivered = [{ kind: "event", event: event(1n) }];
    assert.deepEqual(source.step({ ...event(1n), kind: "fire", payload: bytes("v1") }), delivered);
    assert.deepEqual(new Harness().merge(source.core.localState()), delivered);
    const joiner = new Harness();
    assert.deepEqual(joiner.merge(source.core.localState(), true), []);
    joiner.merge({ eventLTime: 1n }, true);
    assert.deepEqual(joiner.receive(event(1n)), []);
  });

  it("of one datagram are sorted by time, after its other messages", () => {
    const [first, second, third] = [event(1n), event(1n, "other"), event(2n)];
    assert.deepEqual(sortEventsByTime([third, query(), first]), [query(), first, third]);
    assert.deepEqual(sortEventsByTime([first, third, second]), [first, second, third]);
    assert.deepEqual(sortEventsByTime([first, query()]), [first, query()]);
  });

  it("get the space that queries leave in a datagram", () => {
    const harness = new Harness({ wrap: ({ kind }) => bytes(kind) });
    harness.receive(event(1n));
    harness.receive(query());
    assert.deepEqual(
      [13, 14].map((limit) => harness.core.broadcasts(limit).join()),
      ["query", "query,event"],
    );
  });

  it("are pruned every 30 s to 4096, or twice the size of the pool", () => {
    let size = 2049;
    const harness = new Harness({ wrap: () => IP, poolSize: () => size });
    for (let ltime = 1n; ltime <= 4100n; ltime++) harness.receive(event(ltime));
    const countAt = (nowMs: number): number => {
      harness.tick(nowMs);
      return harness.core.queued.events;
    };
    assert.deepEqual([29_999, 30_000].map(countAt), [4100, 4098]);
    size = 3;
    assert.deepEqual([59_999, 60_000].map(countAt), [4098, 4096]);
  });
});

describe("Serf queries", () => {
  it("are handled once per ID, and passed on unless their flag forbids it", () => {
    const harness = new Harness();
    const queries = [query(), query(), query({ id: 2, flags: 2 })];
    assert.deepEqual(
      queries.map((each) => listKinds(harness.receive(each))),
      ["asked", "", "asked"],
    );
    assert.equal(harness.core.queued.queries, 1);
  });

  it("are answered directly, and through relays on request", () => {
    const answer = (relayFactor: number): string =>
      listKinds(new Harness().step({ kind: "answer", query: query({ relayFactor }), payload: IP }));
    assert.deepEqual([0, 1].map(answer), ["send", "send,relay"]);
  });

  it("also ask their sender, and end once at their deadline", () => {
    const harness = new Harness();
    harness.nowMs = 100;
    const effects = harness.step({
      kind: "ask",
      query: { ...REQUEST, timeoutMs: 500 },
    });
    assert.equal(listKinds(effects), "asked");
    assert.equal(effects.find((effect) => effect.kind === "asked")?.deadlineMs, 600);
    assert.deepEqual([harness.core.dueMs, harness.core.queued.queries], [600, 1]);
    assert.deepEqual(
      [599, 600, 601].map((nowMs) => listKinds(harness.tick(nowMs))),
      ["", "asking-done", ""],
    );
  });

  it("accept one response per member, with the right ID and time", () => {
    const harness = new Harness();
    harness.step({ kind: "ask", query: { ...REQUEST, timeoutMs: 500 } });
    const response = {
      kind: "response",
      ltime: 1n,
      id: 1,
      from: "a",
      flags: 0,
      payload: IP,
    } as const;
    const effects = [{ id: 2 }, { ltime: 2n }, { flags: 1 }, {}, {}].map((fields) =>
      listKinds(harness.receive({ ...response, ...fields })),
    );
    assert.deepEqual(effects, ["", "", "", "answered", ""]);
  });

  it("have their responses relayed only if those fit in a datagram", () => {
    const relay = (size: number): number =>
      new Harness().receive({
        kind: "relay",
        ip: IP,
        port: 1,
        zone: "",
        name: "a",
        inner: new Uint8Array(size),
      }).length;
    assert.deepEqual([0, 1, 1400, 1401].map(relay), [0, 1, 1, 0]);
  });
});
