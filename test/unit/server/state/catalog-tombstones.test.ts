import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type CatalogRegistration,
  type DeregistrationCutoffs,
  IGNORE_TOMBSTONES_TIMESTAMP,
} from "../../../../src/model/index.ts";
import {
  CATALOG_TOMBSTONE_LOW_WATERMARK,
  MAX_CATALOG_TOMBSTONES,
} from "../../../../src/server/state/limits.ts";
import { hashState } from "../../../support/state-hash.ts";
import { assertDone, check, node, StoreHarness, service } from "./harness.ts";

const WEB: CatalogRegistration = {
  node: node("n1"),
  skipNodeUpdate: true,
  service: service("web"),
  checks: [check("up", { serviceId: "web" }), check("hot")],
};

function setUp(): StoreHarness {
  const harness = new StoreHarness();
  assertDone(harness.run("catalog.register", WEB));
  return harness;
}

function remove(
  harness: StoreHarness,
  target: { readonly serviceId?: string; readonly checkId?: string },
  at = 100,
): void {
  assertDone(
    harness.run("catalog.remove", { node: "n1", serviceId: "", checkId: "", ...target, at }),
  );
}

function sync(
  harness: StoreHarness,
  registration: CatalogRegistration,
  heeds: DeregistrationCutoffs,
): unknown {
  const outcome = harness.run("catalog.sync", { registration, heeds });
  return outcome.kind === "done" ? outcome.value : outcome.message;
}

function listRegistered({ store }: StoreHarness): string {
  const services = (store.catalog.nodeServices("n1").value?.services ?? []).map(({ id }) => id);
  return [...services, ...store.health.node("n1").value.map(({ checkId }) => checkId)].join(",");
}

const NOTHING = { services: [], checks: [] };
const CHECK_OF_WEB: CatalogRegistration = {
  ...WEB,
  service: undefined,
  checks: [check("up", { serviceId: "web", status: "warning" })],
};

describe("catalog removal records", () => {
  for (const [title, heeds, left, expected] of [
    [
      "the cutoff is zero",
      { service: 0, checks: [0, 0] },
      "hot",
      { services: ["web"], checks: [] },
    ],
    [
      "it was registered before the removal",
      { service: 99, checks: [99, 99] },
      "hot",
      { services: ["web"], checks: [] },
    ],
    [
      "it was registered at the time of the removal",
      { service: 100, checks: [100, 100] },
      "web,hot,up",
      NOTHING,
    ],
    [
      "it was registered after the removal",
      { service: 101, checks: [101, 101] },
      "web,hot,up",
      NOTHING,
    ],
    [
      "it is explicitly re-registered",
      { service: IGNORE_TOMBSTONES_TIMESTAMP, checks: [IGNORE_TOMBSTONES_TIMESTAMP, 0] },
      "web,hot,up",
      NOTHING,
    ],
  ] as const) {
    it(`decide whether an agent may restore a service when ${title}`, () => {
      const harness = setUp();
      remove(harness, { serviceId: "WEB" });
      assert.equal(listRegistered(harness), "hot");
      assert.deepEqual(sync(harness, WEB, heeds), expected);
      assert.equal(listRegistered(harness), left);
    });
  }

  it("let an agent restore a check only if it was registered after the removal", () => {
    const harness = setUp();
    remove(harness, { checkId: "up" });
    assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), {
      services: [],
      checks: ["up"],
    });
    assert.equal(listRegistered(harness), "web,hot");
    assert.deepEqual(sync(harness, WEB, { service: 0, checks: [101, 0] }), NOTHING);
    assert.equal(listRegistered(harness), "web,hot,up");
  });

  it("prevent an agent from re-registering the checks of a removed service and report the service as removed", () => {
    const harness = setUp();
    remove(harness, { serviceId: "web" });
    assert.deepEqual(
      sync(harness, CHECK_OF_WEB, {
        service: IGNORE_TOMBSTONES_TIMESTAMP,
        checks: [IGNORE_TOMBSTONES_TIMESTAMP],
      }),
      { services: ["web"], checks: [] },
    );
    assert.equal(listRegistered(harness), "hot");
  });

  for (const [say, register] of [
    ["a registration", (harness: StoreHarness) => assertDone(harness.run("catalog.register", WEB))],
    [
      "a transaction",
      (harness: StoreHarness) =>
        harness.run("txn", {
          ops: [{ kind: "service", verb: "set", service: service("web"), index: 0 }],
        }),
    ],
  ] as const) {
    it(`are cleared by ${say} from another client`, () => {
      const harness = setUp();
      remove(harness, { serviceId: "web" });
      register(harness);
      assertDone(harness.run("catalog.deregister", { node: "n1", serviceId: "web", checkId: "" }));
      assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), NOTHING);
    });
  }

  it("are created by deletions in a transaction", () => {
    const harness = setUp();
    const ops = [
      { kind: "service", verb: "delete", service: service("web"), index: 0 },
      { kind: "check", verb: "delete", check: check("hot"), index: 0 },
    ] as const;
    assert.deepEqual(harness.run("txn.remove", { ops, at: 100 }), {
      results: [],
      errors: [],
      index: harness.index,
    });
    assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), {
      services: ["web"],
      checks: ["hot"],
    });
    assert.equal(listRegistered(harness), "");
  });

  it("are not created when the agent deregisters a service or its node is deleted", () => {
    for (const serviceId of ["web", ""]) {
      const harness = setUp();
      assertDone(harness.run("catalog.deregister", { node: "n1", serviceId, checkId: "" }));
      assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), NOTHING);
      assert.equal(listRegistered(harness), "web,hot,up");
    }
  });

  it("outlive their node until they are reaped", () => {
    const harness = setUp();
    remove(harness, { serviceId: "web" });
    assertDone(harness.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "" }));
    assertDone(harness.run("catalog.reap", { before: 100 }));
    assert.equal(harness.store.oldestRemoval(), 100);
    assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), {
      services: ["web"],
      checks: [],
    });
    assertDone(harness.run("catalog.reap", { before: 101 }));
    assert.equal(harness.store.oldestRemoval(), undefined);
    assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), NOTHING);
  });

  it("are not created for a service or check that does not exist", () => {
    const harness = setUp();
    const before = harness.store.catalog.nodeServices("n1").index;
    remove(harness, { serviceId: "other" });
    remove(harness, { checkId: "other" });
    assert.equal(harness.store.oldestRemoval(), undefined);
    assert.equal(harness.store.catalog.nodeServices("n1").index, before);
  });

  it("are bounded in number, evicting the oldest first [slow]", () => {
    const harness = setUp();
    for (let at = 1; at <= MAX_CATALOG_TOMBSTONES + 1; at++) {
      assertDone(
        harness.run("catalog.register", { ...WEB, service: service(`s${at}`), checks: [] }),
      );
      remove(harness, { serviceId: `s${at}` }, at);
    }
    assert.equal(
      harness.store.oldestRemoval(),
      MAX_CATALOG_TOMBSTONES + 2 - CATALOG_TOMBSTONE_LOW_WATERMARK,
    );
  });

  it("survive a snapshot and restore, and add no snapshot records when there are none", async () => {
    for (const keeps of [true, false]) {
      const harness = setUp();
      if (keeps) remove(harness, { serviceId: "web" });
      else
        assertDone(
          harness.run("catalog.deregister", { node: "n1", serviceId: "web", checkId: "" }),
        );
      const chunks = [...harness.store.snapshot().chunks(), new Uint8Array()];
      const copy = new StoreHarness();
      await copy.store.restore(async () => chunks.shift() ?? new Uint8Array(), {
        index: harness.index,
      });
      copy.index = harness.index;
      assert.equal(hashState(copy.store), hashState(harness.store));
      assert.deepEqual(
        sync(copy, WEB, { service: 0, checks: [0, 0] }),
        keeps ? { services: ["web"], checks: [] } : NOTHING,
      );
    }
  });

  it("are unchanged when the registration is rejected", () => {
    const harness = setUp();
    remove(harness, { checkId: "hot" });
    const bad = { ...WEB, checks: [...WEB.checks, check("orphan", { serviceId: "nobody" })] };
    assert.match(
      String(sync(harness, bad, { service: 0, checks: [0, IGNORE_TOMBSTONES_TIMESTAMP, 0] })),
      /Missing service registration/,
    );
    assert.deepEqual(sync(harness, WEB, { service: 0, checks: [0, 0] }), {
      services: [],
      checks: ["hot"],
    });
  });
});
