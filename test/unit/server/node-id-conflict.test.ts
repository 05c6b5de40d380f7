import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServerContext } from "../../../src/server/context.ts";
import { findCloneConflict, findNodeIdConflict } from "../../../src/server/node-id-conflict.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "./cluster.ts";
import { node, StoreHarness } from "./state/harness.ts";

const ID = "abcdef00-0000-4000-8000-000000000001";

function conflictWith(
  members: readonly { readonly name: string; readonly address: string; readonly status: string }[],
  id = ID,
): string | undefined {
  const bench = new StoreHarness();
  bench.node("original", { id: ID });
  const context = {
    state: bench.store,
    members: { members: () => members.map((member) => ({ ...member, id: ID })) },
  };
  return findNodeIdConflict(context as unknown as ServerContext, { id, node: "other" });
}

describe("a node ID registered under a different node name", () => {
  const original = { name: "original", address: "10.0.0.1:8301", status: "alive" };
  const other = { name: "other", address: "10.0.0.2:8301", status: "alive" };

  it("is rejected while the original agent is running, regardless of the ID's letter case", () => {
    for (const id of [ID, ID.toUpperCase()])
      assert.match(
        conflictWith([original, other], id) ?? "",
        /in use by the running node "original"/,
      );
  });

  it("is treated as a rename if the original node has failed, has the same address or has no agent", () => {
    assert.equal(conflictWith([{ ...original, status: "failed" }, other]), undefined);
    assert.equal(conflictWith([original, { ...other, address: original.address }]), undefined);
    assert.equal(conflictWith([]), undefined);
  });

  it("is rejected by registrations and by transactions", async () => {
    await using cluster = await TestCluster.start(1);
    const { backend } = cluster.leader;
    const names = async () =>
      (await backend.call("Catalog.Nodes", { nodeMeta: {}, near: "", options: READ })).value.map(
        (one) => one.node,
      );
    await until("the server is registered", async () => (await names()).length > 0);
    const clone = node("clone", { id: createServerConfig(1).nodeId });
    const registration = { node: clone, skipNodeUpdate: false, service: undefined, checks: [] };
    await assert.rejects(
      async () => backend.call("Catalog.Register", { registration, options: WRITE }),
      /in use by the running node "s1"/,
    );
    const { errors } = await backend.call("Txn.Apply", {
      ops: [{ kind: "node", verb: "set", node: clone, index: 0 }],
      options: WRITE,
    });
    assert.match(errors[0]?.what ?? "", /in use by the running node "s1"/);
    assert.deepEqual(await names(), ["s1"]);
  });
});

describe("an agent with the name and ID of a node at another address", () => {
  const findConflict = (member: object) => {
    const bench = new StoreHarness();
    bench.node("web", { id: ID, address: "10.0.0.1" });
    const holder = { name: "web", id: ID, address: "10.0.0.1:8301", status: "alive", ...member };
    const context = { state: bench.store, members: { members: () => [holder] } };
    return findCloneConflict(context as never, { id: ID, node: "web", address: "10.0.0.2" });
  };

  it("is refused as a clone while the original runs", () => {
    assert.match(findConflict({}) ?? "", /in use by the running node "web" \(10.0.0.1:8301\)/);
  });

  it("has moved if gossip shows its new address, or that its previous run has ended", () => {
    for (const member of [{ address: "10.0.0.2:8301" }, { status: "failed" }, { status: "left" }])
      assert.equal(findConflict(member), undefined);
  });
});
