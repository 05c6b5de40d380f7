import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { hashState } from "../../../support/state-hash.ts";
import { assertDone, check, node, StoreHarness, service } from "./harness.ts";

const A = "aaaa1111-bbbb-2222-cccc-333344445555";
const B = "bbbb1111-bbbb-2222-cccc-333344445555";
const of = (name: string, connect = false) => ({ service: name, connect, tags: [], nodeMeta: {} });

describe("catalog registration", () => {
  it("advances no index when the node and service are unchanged", () => {
    const bench = new StoreHarness();
    const registration = {
      node: node("n1", { meta: { a: "b" } }),
      skipNodeUpdate: false,
      service: service("web", { tags: ["x"] }),
      checks: [],
    };
    assertDone(bench.run("catalog.register", registration));
    const hash = hashState(bench.store);
    assertDone(bench.run("catalog.register", registration));
    assert.equal(hashState(bench.store), hash);
  });

  it("advances only the checks table's index when an unchanged check is re-registered, like Consul 1.8.7", () => {
    const bench = new StoreHarness();
    bench.node("n1");
    bench.service("web");
    bench.check("c", { serviceId: "web" });
    const { health } = bench.store;
    const own = () => [
      health.node("n1").index,
      health.checks("web", {}).index,
      health.serviceNodes(of("web")).index,
      health.node("n1").value[0]?.modifyIndex,
    ];
    const before = own();
    bench.events.length = 0;
    bench.check("c", { serviceId: "web" });

    assert.deepEqual(own(), before);
    assert.deepEqual(bench.events, []);
    assert.equal(health.node("n1").shown, bench.index);
  });

  it("updates the node unless skipNodeUpdate is set", () => {
    const bench = new StoreHarness();
    bench.node("n1", { id: A, address: "1.1.1.1" });
    assertDone(
      bench.run("catalog.register", {
        node: node("n1", { address: "2.2.2.2" }),
        skipNodeUpdate: true,
        service: undefined,
        checks: [],
      }),
    );
    assert.equal(bench.store.catalog.node("N1").value?.address, "1.1.1.1");
    assertDone(
      bench.run("catalog.register", {
        node: node("n1", { address: "2.2.2.2" }),
        skipNodeUpdate: false,
        service: undefined,
        checks: [],
      }),
    );
    assert.deepEqual(
      [bench.store.catalog.node("n1").value?.address, bench.store.catalog.node("n1").value?.id],
      ["2.2.2.2", ""],
    );
    assert.equal(bench.store.catalog.nodeServices(A).value, undefined);
  });

  it("renames a node by ID and deletes everything under the old name", () => {
    const bench = new StoreHarness();
    bench.node("old", { id: A });
    bench.service("web", { node: "old" });
    bench.node("new", { id: A });
    assert.deepEqual(
      bench.store.catalog.nodes({}).value.map(({ node: name, createIndex }) => [name, createIndex]),
      [["new", 1]],
    );
    assert.deepEqual(bench.store.catalog.serviceNodes(of("web")), {
      index: 3,
      shown: 3,
      value: [],
    });
    assert.equal(bench.store.catalog.nodeServices(A).value?.node.node, "new");
  });

  for (const { say, health, id, refused } of [
    { say: "a live node's name", health: "passing", id: A, refused: true },
    { say: "a dead node's name", health: "critical", id: A, refused: false },
    { say: "the name of a node without serfHealth", health: undefined, id: A, refused: false },
    { say: "the name of a live node without an ID", health: "passing", id: "", refused: false },
  ]) {
    it(`${refused ? "rejects" : "allows"} registering a different node ID under ${say}`, () => {
      const bench = new StoreHarness();
      bench.node("n1", { id });
      if (health !== undefined) bench.check("serfHealth", { status: health });
      const before = hashState(bench.store);
      const outcome = bench.run("catalog.register", {
        node: node("N1", { id: B }),
        skipNodeUpdate: false,
        service: undefined,
        checks: [],
      });
      if (!refused) assertDone(outcome);
      else {
        const message = `failed inserting node: Error while renaming Node ID: "${B}": Node name N1 is reserved by node ${A} with name n1 (10.0.0.1)`;
        assert.deepEqual(outcome, { kind: "refused", message });
        assert.equal(hashState(bench.store), before);
      }
    });
  }

  for (const { say, registration, ...refusal } of [
    {
      say: "a service without an ID",
      registration: { service: service("") },
      message: "failed inserting service: failed inserting service: object missing primary index",
    },
    {
      say: "a check of an unknown service",
      registration: { checks: [check("c", { serviceId: "no" })] },
      message: 'failed inserting check: Missing service registration on node "n1"',
      code: "unknown-service",
    },
    {
      say: "a check without an ID",
      registration: { checks: [check("")] },
      message:
        'failed inserting check: failed inserting check: object missing primary index on node "n1"',
    },
    {
      say: "a check of another node",
      registration: { checks: [check("c", { node: "n2" })] },
      message: 'check node "n2" does not match node "n1"',
    },
  ]) {
    it(`rejects ${say} with Consul's message and rolls back`, () => {
      const bench = new StoreHarness();
      const before = hashState(bench.store);
      const input = {
        node: node("n1"),
        skipNodeUpdate: false,
        service: service("web"),
        checks: [],
        ...registration,
      };
      assert.deepEqual(bench.run("catalog.register", input), { kind: "refused", ...refusal });
      assert.equal(hashState(bench.store), before);
    });
  }

  it("copies the service's name and tags to a check at registration and does not update them later", () => {
    const bench = new StoreHarness();
    bench.node();
    bench.service("s", { service: "db", tags: ["x"] });
    bench.check("c", { serviceId: "s", status: "" });
    bench.service("s", { service: "db", tags: ["y"] });
    const [stored] = bench.store.health.checks("DB", {}).value;
    assert.deepEqual(
      [stored?.serviceName, stored?.serviceTags, stored?.status],
      ["db", ["x"], "critical"],
    );
  });
});

describe("service indexes (compared with Consul 1.8.7)", () => {
  function createThreeNodes(): StoreHarness {
    const bench = new StoreHarness();
    for (const name of ["n1", "n2", "n3"]) bench.node(name); // indexes 1 to 3
    bench.service("w1", { service: "web" }); // index 4
    bench.service("w1", { service: "web", node: "n2" }); // index 5
    bench.service("d1", { service: "db", node: "n3" }); // index 6
    return bench;
  }
  const index = (bench: StoreHarness, name: string): number => {
    const [asked, checked] = [
      bench.store.catalog.serviceNodes(of(name)),
      bench.store.health.serviceNodes(of(name)),
    ];
    const reported = checked.shown ?? checked.index;
    assert.equal(asked.shown, reported);
    return reported;
  };

  it("uses the catalog index for an unknown service if no service was ever removed", () => {
    const bench = createThreeNodes();
    bench.node("n4");
    assert.deepEqual([index(bench, "web"), index(bench, "db"), index(bench, "none")], [5, 6, 7]);
  });

  it("advances when an instance is removed, and falls back to the last removal index for a deleted service", () => {
    const bench = createThreeNodes();
    const deregister = (nodeName: string, serviceId: string) =>
      assertDone(bench.run("catalog.deregister", { node: nodeName, serviceId, checkId: "" }));
    deregister("n1", "w1"); // index 7
    assert.deepEqual([index(bench, "web"), index(bench, "db")], [7, 6]);
    deregister("n2", "w1"); // index 8
    assert.deepEqual([index(bench, "web"), index(bench, "db"), index(bench, "none")], [8, 6, 8]);
    deregister("n3", "d1"); // index 9
    assert.deepEqual([index(bench, "web"), index(bench, "db")], [9, 9]);
    bench.service("w1", { service: "web" }); // index 10
    assert.deepEqual([index(bench, "web"), index(bench, "none")], [10, 9]);
  });

  it("advances for every service on a node when a node check changes, but only for the checked service when a service check changes", () => {
    const bench = createThreeNodes();
    bench.service("x", { node: "n2" }); // index 7
    bench.check("node-check", { node: "n2" }); // index 8
    assert.deepEqual([index(bench, "web"), index(bench, "x"), index(bench, "db")], [8, 8, 6]);
    bench.check("own", { node: "n2", serviceId: "x" }); // index 9
    assert.deepEqual([index(bench, "web"), index(bench, "x")], [8, 9]);
    assert.equal(bench.store.catalog.services({}).index, 7);
    assert.equal(bench.store.health.state("any", {}).index, 9);
    assertDone(
      bench.run("catalog.deregister", { node: "n2", serviceId: "", checkId: "node-check" }),
    ); // index 10
    assert.deepEqual([index(bench, "web"), index(bench, "x")], [10, 10]);
  });

  it("advances for the old name when an instance is renamed, unlike Consul 1.8.7", () => {
    const bench = createThreeNodes();
    bench.service("w1", { service: "web2" }); // index 7
    assert.deepEqual([index(bench, "web"), index(bench, "web2")], [7, 7]);
    bench.service("w1", { service: "web3", node: "n2" }); // index 8
    assert.deepEqual(
      [index(bench, "web"), bench.store.catalog.serviceNodes(of("web")).value],
      [8, []],
    );
  });

  it("reports index 1 for a missing node and the catalog's index for an existing node", () => {
    const bench = createThreeNodes();
    assert.deepEqual(bench.store.catalog.nodeServices("no"), { index: 1, value: undefined });
    assert.equal(bench.store.catalog.nodeServices("n1").shown, 6);
  });

  it("does not advance a node's index when other nodes change", () => {
    const bench = createThreeNodes();
    const { catalog, health, dump } = bench.store;
    const own = () => [
      catalog.nodeServices("n1").index,
      health.node("n1").index,
      dump.node("n1").index,
    ];
    const before = own();
    bench.node("n2", { address: "9.9.9.9" });
    bench.service("other", { node: "n2" });
    bench.check("other", { node: "n2" });
    assert.deepEqual(own(), before);
    bench.service("w9");
    bench.check("c9");
    assert.deepEqual(own(), [bench.index - 1, bench.index, bench.index]);
  });

  it("never decreases when a node is removed and registered again", () => {
    const bench = createThreeNodes();
    bench.check("c");
    const seen = bench.store.health.node("n1").index;
    assertDone(bench.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "" }));
    const deregister = bench.store.health.node("n1").index;
    bench.node("n1");
    assert.ok(deregister > seen && bench.store.health.node("n1").index >= deregister);
  });

  it("does not advance a check query's wake-up index for unrelated checks, but reports the table's index", () => {
    const bench = createThreeNodes();
    bench.check("bad", { status: "critical" });
    const critical = bench.store.health.state("critical", {});
    const ofWeb = bench.store.health.checks("web", {});
    bench.node("n9");
    bench.check("good", { node: "n9", status: "warning" });
    assert.deepEqual(
      [
        bench.store.health.state("critical", {}).index,
        bench.store.health.state("critical", {}).shown,
      ],
      [critical.index, bench.index],
    );
    assert.deepEqual(
      [bench.store.health.checks("web", {}).index, bench.store.health.checks("web", {}).shown],
      [ofWeb.index, bench.index],
    );
    bench.check("bad", { status: "passing" });
    assert.equal(bench.store.health.state("critical", {}).index, bench.index);
  });
});

describe("lookups", () => {
  it("finds services by case-insensitive name and tags and by node metadata, ordered by node and ID", () => {
    const bench = new StoreHarness();
    bench.node("b", { meta: { rack: "1" } });
    bench.node("A");
    bench.service("2", { node: "b", service: "Web", tags: ["X", "y"] });
    bench.service("1", { node: "b", service: "web", tags: ["x"] });
    bench.service("9", { node: "A", service: "web" });
    const ids = (
      query: Partial<ReturnType<typeof of>> & {
        tags?: string[];
        nodeMeta?: Record<string, string>;
      },
    ) =>
      bench.store.catalog
        .serviceNodes({ ...of("WEB"), ...query })
        .value.map(({ service: { id } }) => id);
    assert.deepEqual(ids({}), ["9", "1", "2"]);
    assert.deepEqual(ids({ tags: ["x"] as never[] }), ["1", "2"]);
    assert.deepEqual(ids({ tags: ["X", "Y"] as never[] }), ["2"]);
    assert.deepEqual(ids({ nodeMeta: { rack: "1" } }), ["1", "2"]);
    assert.deepEqual(bench.store.catalog.services({ rack: "1" }).value, {
      web: ["x"],
      Web: ["X", "y"],
    });
    assert.deepEqual(
      bench.store.catalog.nodes({ rack: "1" }).value.map(({ node: name }) => name),
      ["b"],
    );
  });

  it("finds native Connect instances and proxies for a service", () => {
    const bench = new StoreHarness();
    bench.node();
    bench.service("db");
    bench.service("db-proxy", { kind: "connect-proxy", proxy: { DestinationServiceName: "db" } });
    bench.service("native", { connect: { Native: true } });
    const found = (name: string) =>
      bench.store.catalog.serviceNodes(of(name, true)).value.map(({ service: { id } }) => id);
    assert.deepEqual(
      [found("db"), found("native"), found("db-proxy")],
      [["db-proxy"], ["native"], []],
    );
    assert.equal(bench.store.catalog.serviceNodes(of("db", true)).index, 2);
    assert.equal(bench.store.health.serviceNodes(of("db", true)).index, 3);
    assert.equal(
      bench.wakes(
        (watch) => bench.store.catalog.serviceNodes(of("db", true), watch),
        () =>
          assertDone(
            bench.run("catalog.deregister", { node: "n1", serviceId: "db-proxy", checkId: "" }),
          ),
      ),
      true,
    );
    assert.deepEqual(found("db"), []);
  });

  it("returns an instance's own checks and those of its node", () => {
    const bench = new StoreHarness();
    bench.node();
    bench.service("web");
    bench.service("db");
    bench.check("node-check");
    bench.check("web-check", { serviceId: "web" });
    bench.check("db-check", { serviceId: "db" });
    const [found] = bench.store.health.serviceNodes(of("web")).value;
    assert.deepEqual(
      found?.checks.map(({ checkId }) => checkId),
      ["node-check", "web-check"],
    );
  });

  it("stores coordinates only for existing nodes and deletes them with the node", () => {
    const bench = new StoreHarness();
    bench.node();
    const coord = { vec: [1, 2], error: 1, adjustment: 0, height: 0.1 };
    assertDone(
      bench.run("coordinates.update", {
        updates: [
          { node: "n1", segment: "", coord },
          { node: "no", segment: "", coord },
        ],
      }),
    );
    assert.deepEqual(bench.store.coordinates.list(), {
      index: 2,
      value: [{ node: "n1", segment: "", coord }],
    });
    assertDone(bench.run("catalog.deregister", { node: "N1", serviceId: "", checkId: "" }));
    assert.deepEqual(bench.store.coordinates.node("n1"), { index: 3, value: [] });
  });
});

describe("the removal of a replaced node", () => {
  it("spares the node if its successor has registered first", () => {
    const bench = new StoreHarness();
    const remove = (nodeId: string) => {
      bench.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "", nodeId });
      return bench.store.catalog.node("n1").value?.id;
    };
    bench.node("n1", { id: B });
    assert.deepEqual([remove(A), remove(B)], [B, undefined]);
  });
});
