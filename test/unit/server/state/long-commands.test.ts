import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TxnOp } from "../../../../src/model/index.ts";
import type { STATE_MACHINE_COMMANDS } from "../../../../src/server/state/commands.ts";
import { type Command, encodeCommand, WatchSet } from "../../../../src/server/state/index.ts";
import { ROWS_PER_APPLY_PART } from "../../../../src/server/state/limits.ts";
import { hashState } from "../../../support/state-hash.ts";
import { bytes, check, key, node, SESSION, StoreHarness, service } from "./harness.ts";

const ROWS = 3 * ROWS_PER_APPLY_PART;
const listOps = (build: (at: number) => TxnOp): TxnOp[] =>
  Array.from({ length: ROWS }, (_, at) => build(at));

/** Returns a store whose node has many services, and a session with many locks. */
function createStore(): StoreHarness {
  const harness = new StoreHarness();
  harness.node();
  harness.check("alive", { status: "passing" });
  harness.service("web");
  harness.session({ nodeChecks: ["alive"] });
  const put = { value: bytes("held"), flags: 0n, session: SESSION };
  const ops = [
    ...listOps((at) => ({ kind: "kv", op: { verb: "lock", key: key(`locks/${at}`), ...put } })),
    ...listOps((at) => ({ kind: "service", verb: "set", index: 0, service: service(`s${at}`) })),
    ...listOps((at) => ({
      kind: "check",
      verb: "set",
      index: 0,
      check: check(`c${at}`, { serviceId: "web" }),
    })),
  ];
  assert.deepEqual(harness.run("txn", { ops }).errors, []);
  return harness;
}

const DELETE_NODE: TxnOp = { kind: "node", verb: "delete", index: 0, node: node("n1") };
const READ_LOCK: TxnOp = { kind: "kv", op: { verb: "get", key: key(`locks/${ROWS - 1}`) } };
const DELETE_LOCKS: TxnOp = { kind: "kv", op: { verb: "delete-tree", prefix: key("locks/") } };
const FAIL_CHECK = {
  node: node("n1"),
  skipNodeUpdate: true,
  service: undefined,
  checks: [check("alive", { status: "critical" })],
};
/** Returns a registration that gives this name to a node with a fixed ID. */
const register = (name: string): Command<"catalog.register">["body"] => ({
  node: { ...node(name), id: "11111111-2222-3333-4444-555555555555" },
  skipNodeUpdate: false,
  service: undefined,
  checks: [],
});
const BOUNDED = "its work is proportional to its body";
const TESTED_ELSEWHERE = "it has its own test below";

/** For each command, a body that changes many rows, or the reason why there is none here. */
const LONG_BODIES: {
  readonly [T in keyof typeof STATE_MACHINE_COMMANDS]: Command<T>["body"] | string;
} = {
  "kv.write": { verb: "delete-tree", prefix: key("locks/") },
  "kv.expire": "its body limits its work",
  "kv.compact": TESTED_ELSEWHERE,
  "write.settle": "changes no row",
  checkpoint: "changes no rows",
  "kv.reap": TESTED_ELSEWHERE,
  "session.create": BOUNDED,
  "session.destroy": { id: SESSION },
  "catalog.register": FAIL_CHECK,
  "catalog.sync": { registration: FAIL_CHECK, heeds: { service: 0, checks: [0] } },
  "catalog.deregister": { node: "n1", serviceId: "", checkId: "" },
  "catalog.remove": { node: "n1", serviceId: "web", checkId: "", at: 1 },
  "catalog.maintain": BOUNDED,
  "catalog.dismiss": BOUNDED,
  "catalog.reap": TESTED_ELSEWHERE,
  txn: { ops: [DELETE_NODE, READ_LOCK] },
  "txn.remove": { ops: [DELETE_NODE], at: 1 },
  "autopilot.set": BOUNDED,
  "query.set": BOUNDED,
  "query.delete": BOUNDED,
  "coordinates.update": BOUNDED,
  "swarm.write": BOUNDED,
  "swarm.plan": BOUNDED,
  "swarm.report": BOUNDED,
  "acl.write": BOUNDED,
  "config.write": BOUNDED,
  "losses.write": BOUNDED,
  "notify.write": BOUNDED,
  "history.retain": BOUNDED,
  "history.trim": "the leader limits its rows",
  "history.purge": "`history.test.ts` covers it",
};

/** Applies a command in parts, and asserts that no part but the last has a visible effect. */
function applyInParts(harness: StoreHarness, command: Command): { parts: number; result: unknown } {
  const { store } = harness;
  const describeState = () => [hashState(store), store.lastIndex, store.catalogIndex];
  const before = describeState();
  const entry = encodeCommand(command);
  harness.index += 1;
  for (let parts = 1; ; parts++) {
    const result = store.applyPart(harness.index, entry);
    store.applied(harness.index);
    if (!store.isApplying) return { parts, result };
    assert.deepEqual(describeState(), before);
  }
}

describe("a command that changes many rows [slow]", () => {
  for (const [type, body] of Object.entries(LONG_BODIES)) {
    if (typeof body === "string") continue;
    it(`${type} runs in parts and becomes visible at once`, () => {
      const harness = createStore();
      const hash = hashState(harness.store);
      const { parts } = applyInParts(harness, { type, body } as Command);
      assert.ok(parts >= 2, `${parts} parts`);
      assert.notEqual(hashState(harness.store), hash);
      assert.equal(harness.store.lastIndex, harness.index);
    });
  }

  it("releases every lock, delays it and wakes its watcher when the session ends", () => {
    const harness = createStore();
    const watch = new WatchSet();
    harness.store.kv.get(key("locks/0"), watch);
    const holders: unknown[] = [];
    using _armed = watch.wait(() =>
      holders.push(harness.store.kv.get(key("locks/0")).value?.session),
    );
    applyInParts(harness, { type: "session.destroy", body: { id: SESSION } });
    assert.deepEqual(holders, [""]);
    assert.equal(harness.store.tables.kv.by.session.size, 0);
    assert.equal(harness.events.filter(({ kind }) => kind === "lock-freed").length, ROWS);
  });

  it("shows its effects to the later operations of a transaction", () => {
    const { results } = createStore().run("txn", { ops: [DELETE_NODE, READ_LOCK] });
    assert.deepEqual(
      results.map((result) => result.kind === "kv" && result.entry.session),
      [""],
    );
  });

  it("is rolled back, with every error reported, when its transaction fails", () => {
    const harness = createStore();
    const hash = hashState(harness.store);
    const events = harness.events.length;
    const missing: TxnOp = { kind: "kv", op: { verb: "get", key: key("missing") } };
    const { errors } = harness.run("txn", { ops: [missing, DELETE_NODE, missing] });
    assert.deepEqual(
      errors.map(({ opIndex }) => opIndex),
      [0, 2],
    );
    assert.equal(hashState(harness.store), hash);
    assert.equal(harness.events.length, events);
  });

  it("scans a node's services once, however many node checks it changes", () => {
    const harness = createStore();
    for (let at = 0; at < ROWS; at++) harness.service(`s${at}`, { service: `name${at}` });
    const checks = Array.from({ length: 50 }, (_, at) => check(`node${at}`));
    const body = { ...FAIL_CHECK, checks };
    const { parts } = applyInParts(harness, { type: "catalog.register", body });
    assert.ok(parts < 10, `${parts} parts`);
    for (let at = 0; at < ROWS; at++)
      assert.equal(harness.store.tables.indexes.rows.get(`service.name${at}`), harness.index);
  });

  it("advances a service's index once, however many instances the node has", (t) => {
    const harness = createStore();
    for (let at = 0; at < ROWS; at++) harness.service(`s${at}`, { service: "api" });
    const { mock } = t.mock.method(harness.store.tables.indexes.rows, "set");
    applyInParts(harness, { type: "catalog.register", body: register("n1") });
    assert.equal(mock.calls.filter((call) => call.arguments[0] === "instances.api").length, 1);
    assert.equal(harness.store.tables.indexes.rows.get("instances.api"), harness.index);
  });

  it("does not visit the deleted locks when a KV transaction fails", () => {
    const harness = createStore();
    const hash = hashState(harness.store);
    const body = { ops: [DELETE_LOCKS, READ_LOCK] };
    assert.equal(applyInParts(harness, { type: "txn", body }).parts, 1);
    assert.equal(hashState(harness.store), hash);
    assert.equal(harness.store.tables.kv.by.session.size, ROWS);
  });

  it("keeps a lock that a transaction acquires again after deleting its tree", () => {
    const harness = createStore();
    const put = { key: key("locks/1"), value: bytes("again"), flags: 0n, session: SESSION };
    harness.run("txn", { ops: [DELETE_LOCKS, { kind: "kv", op: { verb: "lock", ...put } }] });
    assert.equal(harness.store.tables.kv.by.session.size, 1);
    harness.run("session.destroy", { id: SESSION });
    assert.equal(harness.store.kv.get(put.key).value?.session, "");
  });

  it("renames a node in parts, with the result of a transaction that renames it at once", () => {
    const [inParts, atOnce] = [createStore(), createStore()];
    for (const harness of [inParts, atOnce]) harness.run("catalog.register", register("n1"));
    const { parts } = applyInParts(inParts, { type: "catalog.register", body: register("n2") });
    atOnce.run("txn", {
      ops: [{ kind: "node", verb: "set", index: 0, node: register("n2").node }],
    });
    assert.ok(parts >= 2, `${parts} parts`);
    assert.equal(inParts.store.tables.services.rows.size, 0);
    assert.equal(hashState(inParts.store), hashState(atOnce.store));
  });

  it("is rolled back when a registration that renames a node is rejected", () => {
    const harness = createStore();
    harness.run("catalog.register", register("n1"));
    const hash = hashState(harness.store);
    const body = { ...register("n2"), checks: [check("of another node")] };
    const { result } = applyInParts(harness, { type: "catalog.register", body });
    assert.match(JSON.stringify(result), /"refused".*does not match node/);
    assert.equal(hashState(harness.store), hash);
  });

  it("is abandoned when a snapshot replaces the state", async () => {
    const harness = createStore();
    const { store } = harness;
    const hash = hashState(store);
    const chunks = [...store.snapshot().chunks()];
    store.applyPart(
      ++harness.index,
      encodeCommand({ type: "session.destroy", body: { id: SESSION } }),
    );
    assert.equal(store.isApplying, true);
    await store.restore(async () => chunks.shift() ?? new Uint8Array(0), { index: harness.index });
    assert.equal(store.isApplying, false);
    assert.equal(hashState(store), hash);
  });

  it("catalog.reap deletes removal records in parts", () => {
    const harness = createStore();
    const ops = listOps((at) => ({
      kind: "service",
      verb: "delete",
      index: 0,
      service: service(`s${at}`),
    }));
    harness.run("txn.remove", { ops, at: 1 });
    assert.ok(applyInParts(harness, { type: "catalog.reap", body: { before: 2 } }).parts >= 2);
    assert.equal(harness.store.oldestRemoval(), undefined);
  });

  it("kv.reap drops old tombstones without visiting them, and keeps newer ones", () => {
    const harness = new StoreHarness();
    const { rows } = harness.store.tables.tombstones;
    for (let at = 0; at < 100_000; at++) rows.set(`deleted/${at}`, at === 500 ? 2 : 1);
    const entry = encodeCommand({ type: "kv.reap", body: { upTo: 1 } });
    harness.store.applyPart(3, entry);
    assert.equal(harness.store.isApplying, false);
    assert.deepEqual([...rows.entries()], [["deleted/500", 2]]);
  });
});
