import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { hashState } from "../../../support/state-hash.ts";
import { assertDone, check, key, node, OTHER, SESSION, StoreHarness, service } from "./harness.ts";

function setUp(): StoreHarness {
  const harness = new StoreHarness();
  harness.node("n1");
  harness.check("up");
  harness.check("down", { status: "critical" });
  harness.service("web");
  harness.check("web-up", { serviceId: "web" });
  return harness;
}

describe("sessions", () => {
  for (const { say: title, given, message } of [
    { say: "an unknown node", given: { node: "n9" }, message: "Missing node registration" },
    {
      say: "an unknown check",
      given: { nodeChecks: ["up", "nope"] },
      message: "Missing check 'nope' registration",
    },
    {
      say: "a critical check",
      given: { nodeChecks: ["down"] },
      message: "Check 'down' is in critical state",
    },
    {
      say: "an unknown service check",
      given: { serviceChecks: [{ id: "nope", namespace: "" }] },
      message: "Missing check 'nope' registration",
    },
    {
      say: "an unknown check in the legacy Checks field",
      given: { checks: ["nope"] },
      message: "Missing check 'nope' registration",
    },
    {
      say: "an ID that is not a UUID",
      given: { id: "x" },
      message: "failed session lookup: index error: UUID must be 36 characters",
    },
  ]) {
    it(`rejects a session with ${title}`, () => {
      const store = setUp();
      const before = hashState(store.store);
      assert.deepEqual(store.session(given), { kind: "refused", message });
      assert.equal(hashState(store.store), before);
      assert.deepEqual(store.events, []);
    });
  }

  it("creates a session, lists it by case-insensitive node name and emits an event", () => {
    const store = setUp();
    assert.deepEqual(store.session({ node: "N1", nodeChecks: ["UP"] }), {
      kind: "done",
      value: SESSION,
    });
    assert.deepEqual(store.store.sessions.node("n1").value, store.store.sessions.list().value);
    assert.equal(store.store.sessions.get(SESSION.toUpperCase()).value?.createIndex, store.index);
    assert.equal(store.store.sessions.list().index, store.index);
    assert.deepEqual(
      store.events.map(({ kind }) => kind),
      ["session-created"],
    );
  });

  it("ignores a duplicate create command", () => {
    const store = setUp();
    store.session();
    const before = hashState(store.store);
    assert.deepEqual(store.session({ name: "again", nodeChecks: ["up"] }), {
      kind: "done",
      value: SESSION,
    });
    assert.equal(hashState(store.store), before);
  });

  it("throws for a malformed ID and returns nothing for an unknown one", () => {
    assert.throws(() => setUp().store.sessions.get("x"), {
      code: "internal",
      message: "failed session lookup: index error: UUID must be 36 characters",
    });
    assert.throws(
      () => setUp().store.sessions.get("11111111-2222-3333-4444-55555555555g"),
      /Invalid UUID: encoding\/hex: invalid byte: U\+0067 'g'/,
    );
    assert.deepEqual(setUp().store.sessions.get(OTHER), { index: 1, shown: 1, value: undefined });
    assertDone(setUp().run("session.destroy", { id: OTHER }));
  });

  for (const behavior of ["release", "delete"] as const) {
    it(`${behavior}s a session's keys and emits their lock delays in the commit that destroys the session`, () => {
      const store = setUp();
      store.session({ behavior, lockDelayNs: 120e9 });
      store.session({ id: OTHER });
      store.lock("a");
      store.lock("b");
      store.lock("c", OTHER);
      store.events.length = 0;
      store.run("session.destroy", { id: SESSION });

      const { value, index } = store.store.kv.list(key(""));
      assert.deepEqual(
        value.map((entry) => [entry.key, entry.session]),
        behavior === "delete"
          ? [["c", OTHER]]
          : [
              ["a", ""],
              ["b", ""],
              ["c", OTHER],
            ],
      );
      assert.equal(index, store.index);
      const delayNs = 60e9;
      assert.deepEqual(
        store.events.filter(({ kind }) => kind !== "tombstone"),
        [
          { kind: "session-ended", id: SESSION },
          { kind: "lock-freed", key: "a", delayNs },
          { kind: "lock-freed", key: "b", delayNs },
        ],
      );
      assert.deepEqual(
        store.events.some(({ kind }) => kind === "tombstone"),
        behavior === "delete",
      );
      assert.equal(store.lock("a", OTHER), true);
    });
  }

  it("emits no lock delay when the delay is 0", () => {
    const store = setUp();
    store.session({ lockDelayNs: 0 });
    store.lock("a");
    store.run("session.destroy", { id: SESSION });
    assert.equal(
      store.events.some(({ kind }) => kind === "lock-freed"),
      false,
    );
  });

  for (const { say, end } of [
    {
      say: "its check becomes critical",
      end: (store: StoreHarness) => store.check("up", { status: "critical" }),
    },
    {
      say: "its check is removed",
      end: (store: StoreHarness) =>
        assertDone(store.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "up" })),
    },
    {
      say: "the service of its check is removed",
      end: (store: StoreHarness) =>
        assertDone(store.run("catalog.deregister", { node: "n1", serviceId: "web", checkId: "" })),
    },
    {
      say: "its node is removed",
      end: (store: StoreHarness) =>
        assertDone(store.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "" })),
    },
    {
      say: "its node is renamed",
      end: (store: StoreHarness) =>
        store.node("n1", { id: "aaaaaaaa-0000-0000-0000-000000000001" }),
    },
    {
      say: "it is destroyed",
      end: (store: StoreHarness) => assertDone(store.run("session.destroy", { id: SESSION })),
    },
  ]) {
    it(`invalidates a session when ${say}`, () => {
      const store = setUp();
      store.session({ nodeChecks: ["up"], serviceChecks: [{ id: "web-up", namespace: "" }] });
      store.lock("l");
      end(store);
      if (say.includes("renamed"))
        store.node("other", { id: "aaaaaaaa-0000-0000-0000-000000000001" });
      assert.deepEqual(store.store.sessions.list(), { index: store.index, value: [] });
      assert.equal(store.store.kv.get(key("l")).value?.session, "");
      assert.equal(store.store.kv.get(key("l")).index, store.index);
    });
  }

  for (const { say, change } of [
    { say: "a warning", change: (store: StoreHarness) => store.check("up", { status: "warning" }) },
    {
      say: "another check that is critical",
      change: (store: StoreHarness) => store.check("down", { status: "critical", output: "x" }),
    },
    {
      say: "a critical check with the same ID on another node",
      change: (store: StoreHarness) => store.check("up", { node: "n2", status: "critical" }),
    },
  ]) {
    it(`keeps a session despite ${say}`, () => {
      const store = setUp();
      store.node("n2");
      store.session({ nodeChecks: ["up"] });
      change(store);
      assert.equal(store.store.sessions.list().value.length, 1);
    });
  }

  it("invalidates a session when a transaction sets its check to critical", () => {
    const store = setUp();
    store.session({ nodeChecks: ["up"] });
    store.run("txn", {
      ops: [
        { kind: "check", verb: "set", check: check("up", { status: "critical" }), index: 0 },
        { kind: "node", verb: "set", node: node("n1"), index: 0 },
        { kind: "service", verb: "set", service: service("web"), index: 0 },
      ],
    });
    assert.deepEqual(store.store.sessions.list().value, []);
  });
});
