import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HAS_OWN_CACHE } from "../../../src/model/index.ts";
import { MAX_READ_CACHE_ENTRIES } from "../../../src/server/limits.ts";
import { CatalogReadCache } from "../../../src/server/reads/catalog-read-cache.ts";
import { WatchSet } from "../../../src/server/state/index.ts";
import { READ } from "./cluster.ts";
import { StoreHarness } from "./state/harness.ts";

const BLOCKING = { ...READ, minIndex: 1 };

function setUp() {
  const state = new StoreHarness();
  state.node();
  state.service("web");
  const shared = new CatalogReadCache(state.store);
  let reads = 0;
  const of = (service: string, options: typeof READ | typeof BLOCKING = BLOCKING) => {
    const request = { service, connect: false, tags: [], nodeMeta: {} };
    return shared.share({ method: "Health.ServiceNodes", request, options }, (watch) => {
      reads++;
      return state.store.health.serviceNodes(request, watch);
    });
  };
  return { state, shared, of, reads: () => reads };
}

describe("CatalogReadCache", () => {
  it("counts the size of requests toward the cache limit [slow]", () => {
    const { of, reads } = setUp();
    of("web")();
    for (let index = 0; index < 100; index++) of(String(index).padEnd(256 * 1024))();
    of("web")();
    assert.equal(reads(), 102);
  });

  it("reads once for identical requests until the catalog changes", () => {
    const { state, of, reads } = setUp();
    const first = of("web")();

    assert.equal(of("web")(), first);
    assert.equal(reads(), 1);
    of("db")();
    assert.equal(reads(), 2);
    state.set("anything");
    assert.equal(of("web")(), first, "a KV write does not invalidate the cache");
    state.check("c", { serviceId: "web" });
    assert.notEqual(of("web")(), first);
  });

  it("evicts no entry for reads that bypass the cache", () => {
    const { of } = setUp();
    const first = of("web")();
    const options = { ...READ, [HAS_OWN_CACHE]: true };
    for (let index = 0; index < MAX_READ_CACHE_ENTRIES; index++) of(`none${index}`, options)();
    assert.equal(of("web")(), first);
  });

  it("reads again after the state was replaced, even at the same index", () => {
    const state = { generation: 1, catalogIndex: 5 };
    const call = { method: "Health.ServiceNodes", request: {}, options: READ } as const;
    const read = new CatalogReadCache(state as never).share(call, () => ({
      index: 5,
      value: state.generation,
    }));
    read();
    state.generation++;
    assert.equal(read().value, 2);
  });

  it("wakes every watcher of a shared result", () => {
    const { state, of } = setUp();
    const woken: string[] = [];
    for (const name of ["a", "b"]) {
      const watch = new WatchSet();
      of("web")(watch);
      watch.wait(() => woken.push(name));
    }

    state.check("c", { serviceId: "web" });
    assert.deepEqual(woken, ["a", "b"]);
  });

  it("shares results with non-blocking reads and evicts at the entry limit", () => {
    const { of, reads } = setUp();
    of("web", READ)();
    of("web")();
    assert.equal(reads(), 1);

    for (let at = 0; at < MAX_READ_CACHE_ENTRIES; at++) of(`s${at}`)();
    of("s1")();
    assert.equal(reads(), 1 + MAX_READ_CACHE_ENTRIES);
    of("web")();
    assert.equal(reads(), 1 + MAX_READ_CACHE_ENTRIES + 1);
  });
});
