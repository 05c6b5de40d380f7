import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { IndexedResult, WatchSet } from "../../../../src/server/state/index.ts";
import { StoreHarness } from "./harness.ts";

/** Registers `web` and `side` on n1 and `other` on n2, with checks for each service and node. */
function setUp(): StoreHarness {
  const bench = new StoreHarness();
  bench.node("n1");
  bench.node("n2");
  bench.service("web", { tags: ["a"] });
  bench.service("side");
  bench.service("other", { node: "n2", tags: ["a"] });
  bench.check("web-up", { serviceId: "web" });
  bench.check("side-up", { serviceId: "side" });
  bench.check("other-up", { node: "n2", serviceId: "other" });
  bench.check("n1-up");
  bench.check("n2-up", { node: "n2" });
  bench.check("n1-ill", { status: "critical" });
  bench.check("n2-warm", { node: "n2", status: "warning" });
  return bench;
}

const WEB = { service: "web", connect: false, tags: [], nodeMeta: {} };
type Read = (bench: StoreHarness, watch?: WatchSet) => IndexedResult<unknown>;

/** Blocking reads, in the order of the columns below. */
const READS: readonly (readonly [name: string, read: Read])[] = [
  ["catalog/nodes", ({ store }, watch) => store.catalog.nodes({}, watch)],
  ["catalog/services", ({ store }, watch) => store.catalog.services({}, watch)],
  ["catalog/service/web", ({ store }, watch) => store.catalog.serviceNodes(WEB, watch)],
  ["catalog/node/n1", ({ store }, watch) => store.catalog.nodeServices("n1", watch)],
  ["health/service/web", ({ store }, watch) => store.health.serviceNodes(WEB, watch)],
  ["health/checks/web", ({ store }, watch) => store.health.checks("web", {}, watch)],
  ["health/node/n1", ({ store }, watch) => store.health.node("n1", watch)],
  ["health/state/passing", ({ store }, watch) => store.health.state("passing", {}, watch)],
  ["health/state/critical", ({ store }, watch) => store.health.state("critical", {}, watch)],
  ["health/state/any", ({ store }, watch) => store.health.state("any", {}, watch)],
  ["internal/ui/node/n1", ({ store }, watch) => store.dump.node("n1", watch)],
  ["health/services", ({ store }, watch) => store.dump.instances({}, watch)],
  ["kv", ({ store }, watch) => store.kv.list("" as never, watch)],
];

const deregister = (
  bench: StoreHarness,
  node: string,
  target: { readonly serviceId?: string; readonly checkId?: string } = {},
): unknown => bench.run("catalog.deregister", { node, serviceId: "", checkId: "", ...target });

/**
 * Each row applies one change to the same initial state. An `x` marks each blocking read that must
 * return.
 */
const TABLE: readonly (readonly [
  change: string,
  does: (bench: StoreHarness) => unknown,
  answered: string,
])[] = [
  ["a node is re-registered unchanged", (b) => b.node("n1"), "............."],
  [
    "a service is re-registered unchanged",
    (b) => b.service("web", { tags: ["a"] }),
    ".............",
  ],
  [
    "a check is re-registered unchanged",
    (b) => b.check("web-up", { serviceId: "web" }),
    ".............",
  ],
  ["a key is written", (b) => b.set("k", "v"), "............x"],
  ["a session is created", (b) => b.session(), "............."],
  ["a node is added", (b) => b.node("n3"), "x............"],
  ["a service is added on n2", (b) => b.service("fresh", { node: "n2" }), ".x.........x."],
  ["a service is added on n1", (b) => b.service("fresh"), ".x.x......xx."],
  [
    "a web instance is added on n2",
    (b) => b.service("web2", { node: "n2", service: "web", tags: ["a"] }),
    ".xx.x......x.",
  ],
  [
    "service other changes its port",
    (b) => b.service("other", { node: "n2", tags: ["a"], port: 81 }),
    "...........x.",
  ],
  [
    "service other changes its tags",
    (b) => b.service("other", { node: "n2", tags: ["b"] }),
    ".x.........x.",
  ],
  ["service side changes its port", (b) => b.service("side", { port: 81 }), "...x......xx."],
  [
    "service web changes its port",
    (b) => b.service("web", { tags: ["a"], port: 81 }),
    "..xxx.....xx.",
  ],
  ["service web changes its tags", (b) => b.service("web", { tags: ["b"] }), ".xxxx.....xx."],
  ["n1 changes its address", (b) => b.node("n1", { address: "10.9.9.9" }), "x.xxx.....xx."],
  ["n2 changes its address", (b) => b.node("n2", { address: "10.9.9.9" }), "x..........x."],
  [
    "a check of service other becomes critical",
    (b) => b.check("other-up", { node: "n2", serviceId: "other", status: "critical" }),
    ".......xxx.x.",
  ],
  [
    "a check of service other changes its output",
    (b) => b.check("other-up", { node: "n2", serviceId: "other", output: "o" }),
    ".......x.x.x.",
  ],
  [
    "a check of service side becomes critical",
    (b) => b.check("side-up", { serviceId: "side", status: "critical" }),
    "......xxxxxx.",
  ],
  [
    "a check of service web becomes critical",
    (b) => b.check("web-up", { serviceId: "web", status: "critical" }),
    "....xxxxxxxx.",
  ],
  [
    "a check of service web becomes a warning",
    (b) => b.check("web-up", { serviceId: "web", status: "warning" }),
    "....xxxx.xxx.",
  ],
  [
    "a check of n1 becomes critical",
    (b) => b.check("n1-up", { status: "critical" }),
    "....x.xxxxxx.",
  ],
  [
    "a check of n2 becomes critical",
    (b) => b.check("n2-up", { node: "n2", status: "critical" }),
    ".......xxx.x.",
  ],
  [
    "a warning check of n2 changes its output",
    (b) => b.check("n2-warm", { node: "n2", status: "warning", output: "o" }),
    ".........x.x.",
  ],
  ["a check of n1 is removed", (b) => deregister(b, "n1", { checkId: "n1-up" }), "....x.xx.xxx."],
  [
    "a check of service web is removed",
    (b) => deregister(b, "n1", { checkId: "web-up" }),
    "....xxxx.xxx.",
  ],
  ["service other is removed", (b) => deregister(b, "n2", { serviceId: "other" }), ".x.....x.x.x."],
  ["service side is removed", (b) => deregister(b, "n1", { serviceId: "side" }), ".x.x..xx.xxx."],
  ["service web is removed", (b) => deregister(b, "n1", { serviceId: "web" }), ".xxxxxxx.xxx."],
  ["n2 goes", (b) => deregister(b, "n2"), "xx.....x.x.x."],
  ["n1 goes", (b) => deregister(b, "n1"), "xxxxxxxxxxxx."],
];

describe("a blocking query", () => {
  for (const [change, applyChange, responded] of TABLE) {
    it(`returns only if the change affects its result: ${change}`, () => {
      const seen = READS.map(([name, read]) => {
        const bench = setUp();
        const before = read(bench);
        const woken = bench.wakes(
          (watch) => read(bench, watch),
          () => applyChange(bench),
        );
        const after = read(bench);
        // Like a blocking query: after waking, return only if the index has changed.
        const returns = woken && after.index !== before.index;
        try {
          assert.deepEqual(after.value, before.value);
        } catch {
          assert(returns, `${name} missed a change: ${change}`);
        }
        assert((after.shown ?? after.index) >= after.index);
        return returns ? "x" : ".";
      });

      const named = (marks: string): readonly string[] =>
        READS.flatMap(([name], at) => (marks[at] === "x" ? [name] : []));
      assert.deepEqual(named(seen.join("")), named(responded));
    });
  }

  it("returns for a previously unknown service only when that service is registered", () => {
    const read: Read = ({ store }, watch) =>
      store.health.serviceNodes({ ...WEB, service: "nobody" }, watch);
    for (const [service, woken] of [
      ["somebody", false],
      ["nobody", true],
    ] as const) {
      const bench = setUp();
      const before = read(bench).index;
      const responded = bench.wakes(
        (watch) => read(bench, watch),
        () => bench.service(service),
      );
      assert.equal(responded && read(bench).index > before, woken, service);
    }
  });
});
