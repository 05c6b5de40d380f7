import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { it } from "node:test";
import { createDnsMetrics, listenDnsUdp } from "../../../../src/api/dns/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { RelayingResponder } from "../../../../src/workloads/daemon/dns-proxy/responder.ts";
import { SETTINGS } from "../../../support/dns/servers.ts";

const IDENTITY = {
  domain: "consul",
  altDomain: "",
  datacenter: "dc1",
  nodeName: "n1",
  translateWanAddrs: false,
};

/** Starts a proxy that knows `db` on the network `back`, and returns a client on `networkId`. */
async function startProxy(
  scope: Scope,
  networkId: string,
  askAgent: (query: Buffer) => Promise<Buffer>,
): Promise<Resolver> {
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  const responder = new RelayingResponder(scope, {
    identity: IDENTITY,
    settings: SETTINGS,
    platform,
    askAgent,
  });
  const virtualIps = [{ networkId: "back", address: "10.0.1.2/24" }];
  const clients = [{ networks: [{ networkId, addresses: ["127.0.0.1/8"], aliases: [] }] }];
  responder.update({
    services: [{ id: "db", name: "db", labels: {}, ports: [], virtualIps, tasks: [] }],
    local: { clients, networks: [], hasVirtualIps: true, hasEndpointClients: false },
  });
  const metrics = createDnsMetrics(platform.metrics, "n1");
  const socket = scope.use(await listenDnsUdp("127.0.0.1:0", { ...platform, responder, metrics }));
  const resolver = new Resolver();
  resolver.setServers([socket.address]);
  return resolver;
}

const exit = () => Promise.reject(new Error("the agent has exited"));

it("the DNS proxy resolves a service if the agent has exited or hangs", async () => {
  await using scope = new Scope();
  for (const agent of [exit, () => new Promise<Buffer>(() => undefined)])
    assert.deepEqual(await (await startProxy(scope, "back", agent)).resolve4("db"), ["10.0.1.2"]);
});

it("the DNS proxy hides a service from clients on other networks", async () => {
  await using scope = new Scope();
  await assert.rejects((await startProxy(scope, "front", exit)).resolve4("db"), {
    code: "EREFUSED",
  });
});

it("the DNS proxy prefers the agent's response to its own copy", async () => {
  await using scope = new Scope();
  const nameErrorFlags = Buffer.from([0x81, 0x83]);
  const client = await startProxy(scope, "back", async (query) =>
    Buffer.concat([query.subarray(0, 2), nameErrorFlags, query.subarray(4)]),
  );
  await assert.rejects(client.resolve4("db"), { code: "ENOTFOUND" });
});
