import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LocalAgent } from "../../../../src/agent/discovery/index.ts";
import { CatalogRemovalNotifier } from "../../../../src/daemon/roles/membership/removal-notifier.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { MethodRequest } from "../../../../src/model/index.ts";
import { ScriptedBackend, TestLog } from "../../api/consul/scripted-backend.ts";
import { check, service } from "../../server/state/harness.ts";

const OPTIONS = { datacenter: "", token: "" };

function createFixture(script: ConstructorParameters<typeof ScriptedBackend>[0] = {}) {
  const inner = new ScriptedBackend(script);
  const removed: unknown[] = [];
  // The fake agent needs only `verifyRemoval`, because the notifier calls no other method.
  const local = { verifyRemoval: (what: unknown) => removed.push(what) } as unknown as LocalAgent;
  const backend = new CatalogRemovalNotifier(
    inner,
    { nodeName: "n1", local },
    new TestLog().logger,
  );
  const fired = (): readonly MethodRequest<"Event.Fire">[] =>
    inner.asked
      .filter(({ method }) => method === "Event.Fire")
      .map(({ request }) => request as MethodRequest<"Event.Fire">);
  return { backend, local, removed, fired };
}

describe("CatalogRemovalNotifier", () => {
  it("notifies the local agent directly when one of its entries is deregistered", async () => {
    const { backend, removed, fired } = createFixture();
    await backend.call("Catalog.Deregister", {
      node: "N1",
      serviceId: "web",
      checkId: "",
      options: OPTIONS,
    });
    assert.deepEqual(removed, [{ serviceId: "web", checkId: "" }]);
    assert.deepEqual(fired(), []);
  });

  it("notifies only the owning agent when a remote node's check is deregistered", async () => {
    const { backend, fired } = createFixture();
    await backend.call("Catalog.Deregister", {
      node: "n2",
      serviceId: "",
      checkId: "disk",
      options: OPTIONS,
    });
    const [event] = fired();
    assert(event !== undefined);
    const remote = createFixture();
    CatalogRemovalNotifier.receive(event, "n2", remote.local);
    CatalogRemovalNotifier.receive(event, "n3", remote.local);
    assert.deepEqual(remote.removed, [{ node: "n2", serviceId: "", checkId: "disk" }]);
  });

  it("notifies the owner of removals in a transaction", async () => {
    const { backend, removed } = createFixture();
    const ops = [
      { kind: "service", verb: "delete", service: service("web"), index: 0 },
      { kind: "check", verb: "delete-cas", check: check("disk"), index: 4 },
      { kind: "check", verb: "set", check: check("fan"), index: 0 },
    ] as const;
    await backend.call("Txn.Apply", { ops, options: OPTIONS });
    assert.deepEqual(removed, [
      { serviceId: "web", checkId: "" },
      { serviceId: "", checkId: "disk" },
    ]);
  });

  it("sends no notification when a whole node is removed", async () => {
    const { backend, removed, fired } = createFixture();
    await backend.call("Catalog.Deregister", {
      node: "n2",
      serviceId: "",
      checkId: "",
      options: OPTIONS,
    });
    assert.deepEqual([...removed, ...fired()], []);
  });

  it("succeeds even if the notification fails", async () => {
    const { backend } = createFixture({
      "Event.Fire": () => {
        throw new KvorumError("internal", "the pool is gone");
      },
    });
    await backend.call("Catalog.Deregister", {
      node: "n2",
      serviceId: "web",
      checkId: "",
      options: OPTIONS,
    });
  });

  it("ignores malformed and unrelated events", () => {
    const { local, removed } = createFixture();
    for (const payload of ["", "{", "[]", '{"Node":1}', '{"Node":"n1","ServiceID":"web"}'])
      CatalogRemovalNotifier.receive(
        { name: "kvorum:removed", payload: Buffer.from(payload) },
        "n1",
        local,
      );
    CatalogRemovalNotifier.receive(
      { name: "other", payload: Buffer.from('{"Node":"n1","ServiceID":"web","CheckID":""}') },
      "n1",
      local,
    );
    assert.deepEqual(removed, []);
  });
});
