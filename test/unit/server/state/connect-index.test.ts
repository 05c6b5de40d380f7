import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOG_VERSION } from "../../../../src/model/index.ts";
import { REPLAY_RULES } from "../../../../src/server/state/replay-rules.ts";
import { StoreHarness } from "./harness.ts";

/** Registers and removes a Connect-native service and a proxy, and returns the names left behind. */
function listLeftovers(version: number): string[] {
  const bench = new StoreHarness();
  bench.run("version.raise", { version });
  const { store } = bench;
  const getIndex = (service: string) =>
    store.health.serviceNodes({ service, connect: true, tags: [], nodeMeta: {} }).index;
  bench.service("native", { service: "native", connect: { Native: true } });
  const proxy = { kind: "connect-proxy", proxy: { DestinationServiceName: "web" } };
  for (const id of ["p1", "p2"]) bench.service(id, { service: "proxy", ...proxy });
  for (const [serviceId, service] of [
    ["native", "native"],
    ["p1", "web"],
    ["p2", "web"],
  ] as const) {
    const before = getIndex(service);
    bench.run("catalog.deregister", { node: "n1", serviceId, checkId: "" });
    assert.ok(getIndex(service) > before);
  }
  return [...store.tables.indexes.rows.entries()]
    .map(([name]) => name)
    .filter((name) => name.startsWith("connect."));
}

describe("the index of a service's Connect instances", () => {
  it("is deleted with the last instance, and still advances", () => {
    assert.deepEqual(listLeftovers(LOG_VERSION), []);
  });

  it("stays when an entry from before that rule is replayed", () => {
    const version = REPLAY_RULES.connectIndexRemoval - 1;
    assert.deepEqual(listLeftovers(version), ["connect.native", "connect.web"]);
  });
});
