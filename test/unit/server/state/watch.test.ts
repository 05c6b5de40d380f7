import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WatchSet } from "../../../../src/server/state/index.ts";
import { key, OTHER, SESSION, StoreHarness } from "./harness.ts";

type Read = (bench: StoreHarness) => (watch: WatchSet) => unknown;
type Change = (bench: StoreHarness) => void;

function setUp(): StoreHarness {
  const bench = new StoreHarness();
  bench.node("n1");
  bench.node("n2");
  bench.service("web");
  bench.service("db", { node: "n2" });
  bench.check("c1");
  bench.check("cw", { serviceId: "web" });
  bench.session({ nodeChecks: ["c1"] });
  for (const name of ["d/1", "d/2", "e/1"]) bench.set(name);
  bench.set("gone/1");
  bench.remove("gone/1");
  return bench;
}

const get =
  (name: string): Read =>
  (bench) =>
  (watch) =>
    bench.store.kv.get(key(name), watch);
const list =
  (prefix: string): Read =>
  (bench) =>
  (watch) =>
    bench.store.kv.list(key(prefix), watch);
const keys =
  (prefix: string): Read =>
  (bench) =>
  (watch) =>
    bench.store.kv.keys(key(prefix), key("/"), watch);
const set =
  (name: string): Change =>
  (bench) =>
    bench.set(name, "new");

const nodeServices: Read = (bench) => (watch) => bench.store.catalog.nodeServices("n1", watch);
const web = { service: "web", connect: false, tags: [], nodeMeta: {} };
const health: Read = (bench) => (watch) => bench.store.health.serviceNodes(web, watch);
const catalog: Read = (bench) => (watch) => bench.store.catalog.serviceNodes(web, watch);

const CASES: readonly (readonly [say: string, read: Read, change: Change, wakes: boolean])[] = [
  ["a watched key is written", get("d/1"), set("d/1"), true],
  ["a watched key is deleted", get("d/1"), (bench) => bench.remove("d/1"), true],
  [
    "a watched key is deleted with its tree",
    get("d/1"),
    (bench) => bench.write({ verb: "delete-tree", prefix: key("d/") }),
    true,
  ],
  ["a watched key is set to the same value", get("d/1"), (bench) => bench.set("d/1"), false],
  ["a different key is written", get("d/1"), set("d/2"), false],
  ["a key that extends the watched key is written", get("d/1"), set("d/11"), false],
  [
    "an unrelated tree is deleted",
    get("d/1"),
    (bench) => bench.write({ verb: "delete-tree", prefix: key("e") }),
    false,
  ],
  [
    "a lock on a watched key is rejected",
    get("d/1"),
    (bench) =>
      bench.run("kv.write", {
        verb: "lock",
        key: key("d/1"),
        value: Buffer.of(),
        flags: 0n,
        session: OTHER,
      }),
    false,
  ],
  ["a missing watched key is created", get("d/3"), set("d/3"), true],
  ["a write is unrelated to a missing watched key", get("d/3"), set("e/1"), false],
  ["a key under a watched prefix changes", list("d/"), set("d/2"), true],
  ["a key is created under a watched prefix", list("d/"), set("d/3"), true],
  ["a key under a watched prefix is deleted", list("d/"), (bench) => bench.remove("d/1"), true],
  [
    "a tree inside a watched prefix is deleted",
    list("d"),
    (bench) => bench.write({ verb: "delete-tree", prefix: key("d/") }),
    true,
  ],
  [
    "a tree that contains a watched prefix is deleted",
    list("d/1"),
    (bench) => bench.write({ verb: "delete-tree", prefix: key("d") }),
    true,
  ],
  ["a key outside a watched prefix is written", list("d/"), set("e/1"), false],
  ["a key shorter than a watched prefix is written", list("d/"), set("d"), false],
  ["a value changes under a watched key listing", keys("d/"), set("d/2"), true],
  ["any key is written under the empty prefix", list(""), set("e/1"), true],
  ["an unused prefix gets its first key", list("x/"), set("x/1"), true],
  ["a write is unrelated to an unused prefix", list("x/"), set("e/1"), false],
  ["an emptied prefix gets a key again", list("gone/"), set("gone/1"), true],
  ["a node is registered while a key is watched", get("d/1"), (bench) => bench.node("n3"), false],

  [
    "a watched session is destroyed",
    (b) => (w) => b.store.sessions.get(SESSION, w),
    (bench) => bench.run("session.destroy", { id: SESSION }),
    true,
  ],
  [
    "a session other than the watched one is created",
    (b) => (w) => b.store.sessions.get(SESSION, w),
    (bench) => bench.session({ id: OTHER }),
    false,
  ],
  [
    "a session is added to the watched list",
    (b) => (w) => b.store.sessions.list(w),
    (bench) => bench.session({ id: OTHER }),
    true,
  ],
  [
    "a session is created on the watched node",
    (b) => (w) => b.store.sessions.node("N1", w),
    (bench) => bench.session({ id: OTHER }),
    true,
  ],
  [
    "a session is created on another node",
    (b) => (w) => b.store.sessions.node("n1", w),
    (bench) => bench.session({ id: OTHER, node: "n2" }),
    false,
  ],

  [
    "a watched service gets another instance",
    catalog,
    (bench) => bench.service("web", { node: "n2" }),
    true,
  ],
  ["a different service is registered", catalog, (bench) => bench.service("cache"), false],
  [
    "a node check of a watched service changes",
    health,
    (bench) => bench.check("c1", { status: "warning" }),
    true,
  ],
  [
    "a check of a watched service changes",
    health,
    (bench) => bench.check("cw", { serviceId: "web", status: "warning" }),
    true,
  ],
  [
    "a check of a watched service is rewritten unchanged",
    health,
    (bench) => bench.check("cw", { serviceId: "web" }),
    false,
  ],
  [
    "a check changes on a node without the watched service",
    health,
    (bench) => bench.check("c9", { node: "n2" }),
    false,
  ],
  [
    "the node of a watched service changes its address",
    health,
    (bench) => bench.node("n1", { address: "10.9.9.9" }),
    true,
  ],
  [
    "the node of a watched service is deregistered",
    health,
    (bench) => bench.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "" }),
    true,
  ],
  [
    "a service is registered on the watched node",
    nodeServices,
    (bench) => bench.service("cache"),
    true,
  ],
  [
    "a service is registered on another node",
    nodeServices,
    (bench) => bench.service("cache", { node: "n2" }),
    false,
  ],
  [
    "a node is added to the watched list",
    (b) => (w) => b.store.catalog.nodes({}, w),
    (bench) => bench.node("n3"),
    true,
  ],
  [
    "a service is registered while nodes are watched",
    (b) => (w) => b.store.catalog.nodes({}, w),
    (bench) => bench.service("cache"),
    false,
  ],
  [
    "a service is added to the watched list",
    (b) => (w) => b.store.catalog.services({}, w),
    (bench) => bench.service("cache"),
    true,
  ],
  [
    "a check of the watched node changes",
    (b) => (w) => b.store.health.node("n1", w),
    (bench) => bench.check("c1", { output: "x" }),
    true,
  ],
  [
    "a check of another node changes",
    (b) => (w) => b.store.health.node("n1", w),
    (bench) => bench.check("c1", { node: "n2" }),
    false,
  ],
  [
    "a check of another service changes",
    (b) => (w) => b.store.health.checks("web", {}, w),
    (bench) => bench.check("x", { node: "n2", serviceId: "db" }),
    false,
  ],
  [
    "a check enters the watched status",
    (b) => (w) => b.store.health.state("critical", {}, w),
    (bench) => bench.check("c1", { status: "critical" }),
    true,
  ],
  [
    "a check leaves the watched status",
    (b) => (w) => b.store.health.state("passing", {}, w),
    (bench) => bench.check("c1", { status: "critical" }),
    true,
  ],
  [
    "a passing check is added while critical checks are watched",
    (b) => (w) => b.store.health.state("critical", {}, w),
    (bench) => bench.check("c8"),
    false,
  ],
];

describe("WatchSet", () => {
  for (const [title, read, change, wakes] of CASES) {
    it(`${wakes ? "wakes" : "does not wake"} when ${title}`, () => {
      const bench = setUp();
      assert.equal(
        bench.wakes(read(bench), () => change(bench)),
        wakes,
      );
    });
  }

  it("always wakes when the watched value changes", () => {
    for (const [title, read, change, wakes] of CASES.filter(([, , , expected]) => !expected)) {
      const bench = setUp();
      const none = new WatchSet();
      const before = read(bench)(none) as { index: number; value: unknown };
      change(bench);
      const after = read(bench)(new WatchSet()) as { index: number; value: unknown };
      assert.deepEqual(after.value, before.value, `${title} ${wakes}`);
    }
  });

  it("wakes once after a batch of changes is applied", () => {
    const bench = new StoreHarness();
    const watch = new WatchSet();
    bench.store.kv.list(key(""), watch);
    bench.store.kv.get(key("a"), watch);
    let woken = 0;
    watch.wait(() => {
      woken += 1;
    });
    for (const name of ["a", "b", "a/c"])
      bench.apply("kv.write", { verb: "set", key: key(name), value: Buffer.of(), flags: 0n });
    assert.equal(woken, 0);
    bench.store.applied(bench.index);
    assert.equal(woken, 1);
    bench.set("a", "later");
    assert.equal(woken, 1);
  });

  it("never fires after disposal, even when disposed of by another waiter's callback, and leaks no watches", () => {
    const bench = new StoreHarness();
    const arm = (wake: () => void): Disposable => {
      const watch = new WatchSet();
      bench.store.kv.list(key("a"), watch);
      bench.store.catalog.nodes({}, watch);
      return watch.wait(wake);
    };
    const fired: string[] = [];
    const first = arm(() => {
      fired.push("first");
      second[Symbol.dispose]();
    });
    const second = arm(() => fired.push("second"));
    arm(() => fired.push("third"))[Symbol.dispose]();
    bench.set("a");
    assert.deepEqual(fired, ["first"]);
    first[Symbol.dispose]();
    assert.equal(bench.store.hub.watched, 0);
  });

  it("throws if wait is called before any read or after the state has changed", () => {
    const bench = new StoreHarness();
    const watch = new WatchSet();
    bench.store.kv.get(key("a"), watch);
    bench.set("a");
    assert.throws(() => watch.wait(() => {}), /armed in the same tick as its reads/);
    assert.throws(() => new WatchSet().wait(() => {}), /armed after a read/);
  });
});
