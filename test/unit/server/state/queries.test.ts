import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { PreparedQuery } from "../../../../src/model/index.ts";
import type { CommandResults } from "../../../../src/server/state/index.ts";
import { SAMPLE_AUTOPILOT, sampleQuery } from "../../../support/samples.ts";
import { hashState } from "../../../support/state-hash.ts";
import { assertDone, SESSION, StoreHarness } from "./harness.ts";

const TEMPLATE = { type: "name_prefix_match", regexp: "", removeEmptyTags: false };

function query(
  id: string,
  overrides: Partial<PreparedQuery> = {},
): Omit<PreparedQuery, "createIndex" | "modifyIndex"> {
  const {
    createIndex: _created,
    modifyIndex: _modified,
    ...definition
  } = sampleQuery({ id, name: "" });
  return { ...definition, ...overrides };
}
function put(
  bench: StoreHarness,
  id: string,
  overrides: Partial<PreparedQuery> = {},
): CommandResults["query.set"] {
  return bench.run("query.set", { query: query(id, overrides) });
}

describe("prepared queries", () => {
  it("can be created, replaced, found by ID and name, and deleted", () => {
    const bench = new StoreHarness();
    assertDone(put(bench, "q1", { name: "Geo" }));
    assertDone(put(bench, "q1", { name: "near" }));
    assert.deepEqual(
      bench.store.queries
        .list()
        .value.map(({ name, createIndex, modifyIndex }) => [name, createIndex, modifyIndex]),
      [["near", 1, 2]],
    );
    assert.equal(bench.store.queries.find("NEAR").value?.id, "q1");
    assert.equal(bench.store.queries.find("geo").value, undefined);
    assertDone(bench.run("query.delete", { id: "q1" }));
    assert.deepEqual(bench.store.queries.get("q1"), { index: 3, value: undefined });
  });

  it("are deleted with their session even if the session ID is in upper case, starting with log version 2", () => {
    for (const isUpgraded of [false, true]) {
      const bench = new StoreHarness();
      const id = "abcdef00-0000-4000-8000-000000000001";
      const session = {
        id,
        name: "",
        node: "n1",
        lockDelayNs: 0,
        behavior: "release",
        ttl: "",
        nodeChecks: [],
        serviceChecks: undefined,
      } as const;
      bench.node("n1");
      assertDone(bench.run("session.create", { session }));
      assertDone(put(bench, "q1", { session: id.toUpperCase() }));
      if (isUpgraded) assertDone(bench.run("version.raise", { version: 2 }));
      assertDone(bench.run("session.destroy", { id }));
      assert.equal(bench.store.queries.list().value.length, isUpgraded ? 0 : 1);
    }
  });

  for (const { say: title, given, message } of [
    {
      say: "a duplicate name that differs in case",
      given: { name: "GEO" },
      message: "name 'GEO' aliases an existing query name",
    },
    {
      say: "a template with a duplicate name",
      given: { name: "geo", template: TEMPLATE },
      message: "name 'geo' aliases an existing query name",
    },
    {
      say: "a second catch-all template",
      given: { template: TEMPLATE },
      message: "a query template with an empty name already exists",
    },
    {
      say: "a name that equals another query's ID",
      given: { name: "q1" },
      message: "name 'q1' aliases an existing query ID",
    },
    {
      say: "an unknown session",
      given: { session: SESSION },
      message: `invalid session "${SESSION}"`,
    },
  ]) {
    it(`are rejected for ${title}`, () => {
      const bench = new StoreHarness();
      assertDone(put(bench, "q1", { name: "geo" }));
      assertDone(put(bench, "q2", { template: TEMPLATE }));
      const before = hashState(bench.store);
      assert.deepEqual(put(bench, "q3", given), { kind: "refused", message });
      assert.equal(hashState(bench.store), before);
    });
  }

  it("resolve to the template with the longest matching prefix", () => {
    const bench = new StoreHarness();
    assertDone(put(bench, "all", { template: TEMPLATE }));
    assertDone(put(bench, "geo", { name: "geo-", template: TEMPLATE }));
    assertDone(put(bench, "exact", { name: "geo-db" }));
    const found = ["geo-db", "GEO-web", "other", ""].map(
      (name) => bench.store.queries.find(name).value?.id,
    );
    assert.deepEqual(found, ["exact", "geo", "all", undefined]);
  });

  it("are deleted with their session", () => {
    const bench = new StoreHarness();
    bench.node();
    bench.session();
    assertDone(put(bench, "q1", { session: SESSION }));
    assertDone(put(bench, "q2", { name: "stays" }));
    bench.run("session.destroy", { id: SESSION });
    assert.deepEqual(
      bench.store.queries.list().value.map(({ id }) => id),
      ["q2"],
    );
    assert.equal(bench.store.queries.list().index, bench.index);
  });
});

describe("autopilot configuration", () => {
  const config = SAMPLE_AUTOPILOT;
  it("can be set unconditionally or with check-and-set", () => {
    const bench = new StoreHarness();
    assert.deepEqual(bench.run("autopilot.set", { config, cas: undefined }), {
      kind: "done",
      value: true,
    });
    assert.deepEqual(bench.run("autopilot.set", { config, cas: 0 }), {
      kind: "done",
      value: false,
    });
    assert.deepEqual(bench.run("autopilot.set", { config: { ...config, minQuorum: 3 }, cas: 2 }), {
      kind: "done",
      value: false,
    });
    assert.deepEqual(bench.run("autopilot.set", { config: { ...config, minQuorum: 3 }, cas: 1 }), {
      kind: "done",
      value: true,
    });
    assert.deepEqual(bench.store.autopilot(), {
      index: 4,
      value: { ...config, minQuorum: 3, createIndex: 1, modifyIndex: 4 },
    });
  });
});
