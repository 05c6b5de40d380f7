import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RunningServer } from "../../../../src/daemon/roles/index.ts";
import { MAX_SMALL_LOOKUP_ROWS } from "../../../../src/model/index.ts";
import { queryDns, type TestDnsResponse } from "../../../support/dns/client.ts";
import { until } from "../../../support/until.ts";
import { createServerConfig, TestCluster, WRITE } from "../../server/cluster.ts";

const DNS = { ...createServerConfig(1).dns, listen: ["127.0.0.1:0"] };

async function query(node: RunningServer, text: string): Promise<TestDnsResponse | undefined> {
  return queryDns({ server: "127.0.0.1", port: Number(node.dnsAddresses[0]?.split(":")[1]), text });
}

/** Registers an instance of `web` on its own node. */
async function registerWeb(
  node: RunningServer,
  name: string,
  address: string,
  status = "passing",
): Promise<void> {
  const service = {
    node: name,
    id: "web",
    kind: "",
    service: "web",
    tags: [],
    address: "",
    taggedAddresses: undefined,
    meta: undefined,
    port: 80,
    weights: { passing: 1, warning: 1 },
  };
  const check = {
    node: name,
    checkId: "c",
    name: "c",
    status,
    notes: "",
    output: "",
    serviceId: "web",
    serviceName: "web",
    serviceTags: [],
    type: "",
    definition: undefined,
  };
  await node.backend.call("Catalog.Register", {
    registration: {
      node: {
        id: "",
        node: name,
        address,
        datacenter: "dc1",
        taggedAddresses: undefined,
        meta: undefined,
      },
      skipNodeUpdate: false,
      service: { ...service, enableTagOverride: false, proxy: undefined, connect: undefined },
      checks: [check],
    },
    options: WRITE,
  });
}

describe("DNS backed by server state", () => {
  it("reflects a write in the next response even if the query was cached", async () => {
    await using cluster = await TestCluster.start(1, { dns: DNS });
    const [node] = cluster.nodes;
    assert(node !== undefined);
    for (let n = 1; n <= 20; n++) {
      assert.equal(
        (await query(node, "A web.service.consul"))?.answer.length,
        n - 1 > 3 ? 3 : n - 1,
      );
      assert.equal((await query(node, "A web.service.consul edns=4096"))?.answer.length, n - 1);
      await registerWeb(node, `n${n}`, `10.0.0.${n}`);
    }
    await registerWeb(node, "n7", "10.0.0.7", "critical");
    const { answer = [] } = (await query(node, "A web.service.consul edns=4096")) ?? {};
    assert.equal(answer.length, 19);
    assert.ok(!answer.some((record) => record.endsWith(" 10.0.0.7")));
    await node.backend.call("Catalog.Deregister", {
      node: "n1",
      serviceId: "",
      checkId: "",
      options: WRITE,
    });
    assert.equal((await query(node, "A n1.node.consul"))?.head, "NXDOMAIN qr aa rd");
    assert.equal((await query(node, "A web.service.consul edns=4096"))?.answer.length, 18);
    assert.equal(
      (await query(node, "PTR 2.0.0.10.in-addr.arpa"))?.answer[0],
      "2.0.0.10.in-addr.arpa 0 IN PTR n2.node.dc1.consul",
    );
    await registerWeb(node, "n2", "10.0.9.2");
    assert.equal(
      (await query(node, "PTR 2.9.0.10.in-addr.arpa"))?.answer[0],
      "2.9.0.10.in-addr.arpa 0 IN PTR n2.node.dc1.consul",
    );
  });

  it("serves repeated queries from its cache of responses", async (t) => {
    await using cluster = await TestCluster.start(1, { dns: DNS });
    const node = cluster.nodes[0] ?? assert.fail();
    await registerWeb(node, "n1", "10.0.0.1");
    const { mock } = t.mock.method(node.answers, "find");
    for (let round = 0; round < 100; round++)
      assert.equal((await query(node, "A web.service.consul"))?.answer.length, 1);
    assert.ok(mock.callCount() < 50, `${mock.callCount()} lookups`);
  });

  it("keeps the reverse index of a large catalog until an address changes [slow]", async (t) => {
    await using cluster = await TestCluster.start(1, { dns: DNS });
    const node = cluster.nodes[0] ?? assert.fail();
    const numbers = Array.from({ length: MAX_SMALL_LOOKUP_ROWS + 1 }, (_, at) => at);
    await Promise.all(numbers.map((n) => registerWeb(node, `n${n}`, `10.0.${n >> 8}.${n & 255}`)));
    const lookUp = async (name: string) =>
      (await query(node, `PTR ${name}.in-addr.arpa`))?.answer[0]?.split(" ").at(-1);
    const { mock } = t.mock.method(node.answers, "refresh");
    await until("a lookup needs no read", async () => {
      mock.resetCalls();
      assert.equal(await lookUp("2.0.0.10"), "n2.node.dc1.consul");
      return mock.callCount() === 0;
    });
    await registerWeb(node, "n2", "10.9.9.9");
    await until("the new address resolves", async () => (await lookUp("9.9.9.10")) !== undefined);
    assert.notEqual(await lookUp("2.0.0.10"), "n2.node.dc1.consul");
  });

  it("serves stale local state when there is no leader [slow]", async () => {
    await using cluster = await TestCluster.start(3, { dns: DNS, rpcHoldTimeoutMs: 300 });
    const [first, second, third] = cluster.nodes;
    assert(first !== undefined && second !== undefined && third !== undefined);
    await registerWeb(first, "n1", "10.0.0.1");
    await until(
      "the third server has the service",
      async () => (await query(third, "A web.service.consul"))?.answer.length === 1,
    );
    await first[Symbol.asyncDispose]();
    await second[Symbol.asyncDispose]();
    await until("there is no leader", () => third.raft.status().leader === undefined);
    for (const name of ["web.service.consul", "n1.node.consul"])
      assert.equal((await query(third, `A ${name}`))?.answer.length, 1);
  });

  it("queries the leader when allow_stale is off, and returns SERVFAIL without SOA if there is none [slow]", async () => {
    await using cluster = await TestCluster.start(2, {
      dns: { ...DNS, allowStale: false },
      rpcHoldTimeoutMs: 300,
    });
    const [first, second] = cluster.nodes;
    assert(first !== undefined && second !== undefined);
    await registerWeb(first, "n1", "10.0.0.1");
    assert.equal((await query(second, "A web.service.consul"))?.answer.length, 1);
    await first[Symbol.asyncDispose]();
    await until("there is no leader", () => second.raft.status().leader === undefined);
    const response = await query(second, "A web.service.consul");
    assert.deepEqual([response?.head, response?.authority], ["SERVFAIL qr aa rd", []]);
  });
});
