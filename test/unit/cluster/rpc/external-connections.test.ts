import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, startRpc, testNodeId } from "./helpers.ts";

describe("connections from outside the cluster", () => {
  let scope: Scope;
  let server: RpcTransport;

  beforeEach(async () => {
    scope = new Scope();
    server = await startRpc(scope, 1);
    server.serve(createFakeBackend({ "Status.Leader": async () => "to a server" }), () =>
      createFakeBackend({ "Status.Leader": async () => "to a guest" }),
    );
  });
  afterEach(() => scope[Symbol.asyncDispose]());

  const startExternalPeer = async (datacenter: string, bind = ""): Promise<RpcTransport> => {
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    return scope.use(
      await RpcTransport.start({
        platform,
        id: testNodeId(9),
        name: "guest",
        datacenter,
        bind,
        advertise: bind,
      }),
    );
  };
  const callLeader = (from: RpcTransport, datacenter = "dc1"): Promise<string> =>
    from.call({ address: server.address, datacenter }, "Status.Leader", { datacenter: "" });

  it("routes calls from clients and other datacenters to a separate backend", async () => {
    assert.equal(await callLeader(await startExternalPeer("dc1")), "to a guest");
    assert.equal(await callLeader(await startExternalPeer("far", "127.0.0.1:0")), "to a guest");
    assert.equal(await callLeader(await startRpc(scope, 2)), "to a server");
  });

  it("ignores a client's Raft messages and does not record its address", async () => {
    const received: unknown[] = [];
    server.receive(
      (_from, message) => void received.push(message),
      () => undefined,
    );
    const client = await startExternalPeer("dc1");
    await callLeader(client);
    client.send(testNodeId(1), server.address, { kind: "hello" });
    await until(
      "the client has reconnected",
      async () => (await callLeader(client)) === "to a guest",
    );
    assert.deepEqual(received, []);
    assert.deepEqual(server.addressBook.listAnnounced(), []);
    assert.equal(server.connectedTo(testNodeId(9)), false);
  });

  it("rejects a connection with a datacenter mismatch", async () => {
    await assert.rejects(callLeader(await startExternalPeer("far"), "far"), {
      code: "unavailable",
    });
    await assert.rejects(callLeader(await startRpc(scope, 3), "far"), {
      code: "unavailable",
      message: /is in datacenter "dc1", not "far"/,
    });
  });
});
