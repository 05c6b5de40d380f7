import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  parseCommonWatchParams,
  parseWatchPlan,
  WatchParameters,
  type WatchPlan,
  WatchStateMachine,
} from "../../../../src/agent/watch/index.ts";
import type { JsonValue } from "../../../../src/lib/util/json.ts";

function buildPlan(definition: Readonly<Record<string, JsonValue>>): WatchPlan {
  const from = new WatchParameters(definition);
  return parseWatchPlan(from, parseCommonWatchParams(from));
}

function createCore(
  definition: Readonly<Record<string, JsonValue>>,
  options: {
    readonly seen?: { digest: string; event: string };
    readonly fireAtStart?: boolean;
  } = {},
) {
  return new WatchStateMachine({
    plan: buildPlan(definition),
    digest: (text) => `<${text}>`,
    seen: options.seen,
    fireAtStart: options.fireAtStart ?? false,
  });
}

const SERVICES = { type: "services" };

describe("a watch", () => {
  it("queries immediately, handles the first result and then blocks on its index", () => {
    const core = createCore(SERVICES);

    assert.deepEqual(core.step({ kind: "begin" }), [{ kind: "ask", index: undefined }]);
    assert.deepEqual(core.step({ kind: "answered", index: "7", value: { web: [] } }), [
      { kind: "handle", index: "7", value: { web: [] }, text: '{"web":[]}' },
    ]);
    assert.deepEqual(core.step({ kind: "handled" }), [
      { kind: "remember", seen: { digest: '<{"web":[]}>', event: "" } },
      { kind: "ask", index: "7" },
    ]);
  });

  it("does not fire for a result handled before a restart unless fireAtStart is set", () => {
    const seen = { digest: '<{"web":[]}>', event: "" };

    assert.deepEqual(
      createCore(SERVICES, { seen }).step({ kind: "answered", index: "7", value: { web: [] } }),
      [{ kind: "ask", index: "7" }],
    );
    assert.equal(
      createCore(SERVICES, { seen }).step({ kind: "answered", index: "7", value: {} })[0]?.kind,
      "handle",
    );
    assert.equal(
      createCore(SERVICES, { seen, fireAtStart: true }).step({
        kind: "answered",
        index: "7",
        value: { web: [] },
      })[0]?.kind,
      "handle",
    );
  });

  it("does not fire when the index changes but the result does not", () => {
    const core = createCore(SERVICES);
    core.step({ kind: "answered", index: "7", value: {} });
    core.step({ kind: "handled" });

    assert.deepEqual(core.step({ kind: "answered", index: "9", value: {} }), [
      { kind: "ask", index: "9" },
    ]);
  });

  it("pauses when the index is unchanged to avoid a busy loop", () => {
    const core = createCore(SERVICES);
    core.step({ kind: "answered", index: "7", value: {} });
    core.step({ kind: "handled" });

    assert.deepEqual(core.step({ kind: "answered", index: "7", value: { web: [] } }), [
      { kind: "wait", ms: 1_000, failed: false },
    ]);
    assert.deepEqual(core.step({ kind: "waited" }), [{ kind: "ask", index: "7" }]);
  });

  it("resets the index and does not fire when the index goes backward after a snapshot restore", () => {
    const core = createCore(SERVICES);
    core.step({ kind: "answered", index: "70", value: {} });
    core.step({ kind: "handled" });

    assert.deepEqual(core.step({ kind: "answered", index: "7", value: {} }), [
      { kind: "ask", index: undefined },
    ]);
  });

  it("backs off up to three minutes after failures and does not refire for an unchanged result", () => {
    const core = createCore(SERVICES);
    core.step({ kind: "answered", index: "7", value: {} });
    core.step({ kind: "handled" });
    const waits = Array.from({ length: 7 }, () => core.step({ kind: "failed" })[0]);

    assert.deepEqual(
      waits.map((wait) => (wait?.kind === "wait" ? wait.ms / 1_000 : 0)),
      [5, 20, 45, 80, 125, 180, 180],
    );
    assert.deepEqual(core.step({ kind: "waited" }), [{ kind: "ask", index: undefined }]);
    assert.deepEqual(core.step({ kind: "answered", index: "7", value: {} }), [
      { kind: "ask", index: "7" },
    ]);
    assert.deepEqual(core.step({ kind: "failed" }), [{ kind: "wait", ms: 5_000, failed: true }]);
  });

  it("formats a key watch's result as a single entry or null, as Consul's client does", () => {
    const core = createCore({ type: "key", key: "a/b c" });
    const entry = {
      LockIndex: 0,
      Key: "a",
      Flags: 18446744073709551615n,
      Value: "MQ==",
      CreateIndex: 1,
      ModifyIndex: 2,
    };
    const expected =
      '{"Key":"a","CreateIndex":1,"ModifyIndex":2,"LockIndex":0,"Flags":18446744073709551615,"Value":"MQ==","Session":""}';

    const [first] = core.step({ kind: "answered", index: "7", value: [entry] });
    core.step({ kind: "handled" });
    const [second] = core.step({ kind: "answered", index: "8", value: null });

    assert.equal(first?.kind === "handle" && first.text, expected);
    assert.equal(second?.kind === "handle" && second.text, "null");
    assert.equal(buildPlan({ type: "key", key: "/a/b c" }).question.path, "/v1/kv/a/b%20c");
  });

  it("saves a checkpoint only after the handler has finished", () => {
    const core = createCore(SERVICES);
    core.step({ kind: "answered", index: "7", value: {} });

    assert.throws(
      () => createCore(SERVICES).step({ kind: "handled" }),
      /a handler must start before it finishes/,
    );
    assert.equal(core.step({ kind: "handled" })[0]?.kind, "remember");
  });
});

describe("an event watch", () => {
  const event = (id: string): JsonValue => ({
    ID: id,
    Name: "deploy",
    Payload: null,
    NodeFilter: "",
    ServiceFilter: "",
    TagFilter: "",
    Version: 1,
    LTime: 2,
  });
  const getEventIds = (effect: unknown): string[] =>
    [...JSON.stringify(effect).matchAll(/"ID":"(\w+)"/g)].map(([, id = ""]) => id);

  it("delivers only new events and does not fire without any", () => {
    const core = createCore({ type: "event" });

    assert.deepEqual(core.step({ kind: "answered", index: "1", value: [] }), [
      { kind: "ask", index: "1" },
    ]);
    const [, first] = core.step({ kind: "answered", index: "20", value: [event("a"), event("b")] });
    core.step({ kind: "handled" });
    const [, second] = core.step({
      kind: "answered",
      index: "3",
      value: [event("a"), event("b"), event("c")],
    });

    assert.deepEqual(getEventIds(first), ["a", "b"]);
    assert.deepEqual(getEventIds(second), ["c"]);
  });

  it("does not redeliver events after a failure or restart, unless the last delivered event is no longer listed", () => {
    const seen = { digest: "", event: "b" };
    const core = createCore({ type: "event" }, { seen });

    assert.deepEqual(core.step({ kind: "answered", index: "9", value: [event("a"), event("b")] }), [
      { kind: "ask", index: "9" },
    ]);
    core.step({ kind: "failed" });
    assert.deepEqual(core.step({ kind: "answered", index: "9", value: [event("a"), event("b")] }), [
      { kind: "ask", index: "9" },
    ]);
    assert.deepEqual(
      getEventIds(core.step({ kind: "answered", index: "8", value: [event("x"), event("y")] })[1]),
      ["x", "y"],
    );
  });

  it("records events before their handler starts, and does not repeat those of a failed run", () => {
    const core = createCore({ type: "event" }, { seen: { digest: "old", event: "a" } });
    const answer = (...ids: string[]) =>
      core.step({ kind: "answered", index: String(ids.length), value: ids.map(event) });

    const [checkpoint, run] = answer("a", "b");
    assert.equal(checkpoint?.kind === "remember" && checkpoint.seen.event, "b");
    assert.deepEqual(getEventIds(run), ["b"]);
    assert.deepEqual(core.step({ kind: "rejected" }), [{ kind: "ask", index: "2" }]);
    assert.deepEqual(getEventIds(answer("a", "b", "c")[1]), ["c"]);
  });

  it("fires at startup with no events when fireAtStart is set, as Consul does", () => {
    const [, first] = createCore({ type: "event" }, { fireAtStart: true }).step({
      kind: "answered",
      index: "1",
      value: [],
    });

    assert.equal(first?.kind === "handle" && first.text, "[]");
  });
});
