import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { getMemberStatuses, QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { kvorum, type Outcome } from "../../unit/cli/support.ts";

const [KEY, NEXT_KEY] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64"));
const SETTINGS = { ...QUICK_GOSSIP, encrypt: KEY };

/** The WAN pool runs push/pull once a minute, and one round may pick a peer with no newer state. */
const PUSH_PULL_MS = 130_000;

describe("two datacenters", { timeout: 400_000 }, () => {
  let near: Cluster;
  let far: Cluster;
  let localServer: ServerProcess;

  before(async () => {
    near = await Cluster.form({ servers: 2, config: { ...SETTINGS, translate_wan_addrs: true } });
    far = await Cluster.form({
      servers: 3,
      prefix: "f",
      config: { ...SETTINGS, datacenter: "far" },
    });
    const [first] = near.servers;
    assert(first !== undefined);
    localServer = first;
  });
  after(async () => {
    await near[Symbol.asyncDispose]();
    await far[Symbol.asyncDispose]();
  });

  it("cannot reach each other before a WAN join", async () => {
    const response = await localServer.api.request("GET", "/v1/kv/formed?dc=far");
    assert.equal(response.status, 500);
    assert.equal(response.body.toString(), "No path to datacenter");
    assert.deepEqual(await localServer.api.json("GET", "/v1/catalog/datacenters"), ["dc1"]);
  });

  it("form one WAN pool after a single join", async () => {
    const [remoteServer] = far.servers;
    assert.equal(
      (await localServer.api.request("PUT", `/v1/agent/join/${remoteServer?.address ?? ""}?wan=1`))
        .status,
      200,
    );
    // A server that misses the gossip message catches up at the next push/pull.
    for (const server of [...near.servers, ...far.servers])
      await until(
        `${server.name} sees all WAN members`,
        async () => (await getMemberStatuses(server, "?wan=1")).size === 5,
        PUSH_PULL_MS,
      );
    assert.deepEqual([...(await getMemberStatuses(localServer, "?wan=1")).keys()].sort(), [
      "f1.far",
      "f2.far",
      "f3.far",
      "s1.dc1",
      "s2.dc1",
    ]);
    for (const [server, names] of [
      [localServer, ["dc1", "far"]],
      [remoteServer, ["far", "dc1"]],
    ] as const)
      await until(
        "the server lists both datacenters, its own first",
        async () =>
          String(await server?.api.json("GET", "/v1/catalog/datacenters")) === names.join(),
      );
  });

  it("forward writes, reads and blocking queries to each other through any server", async () => {
    for (const server of near.servers) {
      assert.equal(await server.api.put("far/key", server.name, "?dc=far"), true);
      assert.equal(await server.api.get("far/key", "dc=far"), server.name);
      assert.equal(await server.api.get("far/key"), undefined);
    }
    assert.equal(await far.servers[0]?.api.get("far/key"), near.servers.at(-1)?.name);
    const nodes = (await localServer.api.json("GET", "/v1/catalog/nodes?dc=far")) as readonly {
      readonly Node: string;
    }[];
    assert.deepEqual(nodes.map(({ Node }) => Node).sort(), ["f1", "f2", "f3"]);
    const before = await localServer.api.requestWithRetry("GET", "/v1/kv/far/key?dc=far");
    const waiting = localServer.api.request(
      "GET",
      `/v1/kv/far/key?raw&dc=far&index=${String(before.headers["x-consul-index"])}&wait=10m`,
      { timeoutMs: 60_000 },
    );
    await far.servers[1]?.api.put("far/key", "woken");
    assert.equal((await waiting).body.toString(), "woken");
    assert.equal((await localServer.api.request("GET", "/v1/snapshot?dc=far")).status, 200);
  });

  it("return WAN addresses for remote services when translate_wan_addrs is set", async () => {
    const [remoteServer] = far.servers;
    const TaggedAddresses = { lan: "10.0.0.1", wan: "198.18.0.1" };
    const Service = {
      Service: "shop",
      Address: "10.0.0.2",
      Port: 80,
      TaggedAddresses: { wan: { Address: "198.18.0.2", Port: 8080 } },
    };
    await remoteServer?.api.request("PUT", "/v1/catalog/register", {
      body: JSON.stringify({ Node: "n", Address: "10.0.0.1", TaggedAddresses, Service }),
    });
    await remoteServer?.api.request("POST", "/v1/query", {
      body: JSON.stringify({ Name: "shop", Service: { Service: "shop" } }),
    });
    for (const [server, expected] of [
      [localServer, "198.18.0.1 198.18.0.2 8080"],
      [remoteServer, "10.0.0.1 10.0.0.2 80"],
    ] as const) {
      type Found = {
        readonly Node: { readonly Address: string };
        readonly Service: { readonly Address: string; readonly Port: number };
      };
      const shown = (found: Found | undefined): string =>
        `${found?.Node.Address} ${found?.Service.Address} ${found?.Service.Port}`;
      const healthy = (await server?.api.json(
        "GET",
        "/v1/health/service/shop?dc=far",
      )) as readonly Found[];
      const executed = (await server?.api.json("GET", "/v1/query/shop/execute?dc=far")) as {
        readonly Nodes: readonly Found[];
      };
      assert.deepEqual([healthy[0], executed.Nodes[0]].map(shown), [expected, expected]);
    }
  });

  it("rotate the gossip key of all three pools online and report key counts", async () => {
    const keyring = (...args: readonly string[]): Promise<Outcome> =>
      kvorum(["keyring", `-http-addr=http://${localServer.address}:8500`, ...args]);
    const held = (list: string): readonly string[] =>
      [...list.matchAll(/^(WAN|\S+ \(LAN\)):|^ {2}(\S+) \[(\d+\/\d+)\]/gm)].map(
        ([, pool, key, count]) => pool ?? `${key} ${count}`,
      );
    const pools = (...keys: readonly (string | undefined)[]): readonly string[] =>
      (["WAN", "dc1 (LAN)", "far (LAN)"] as const).flatMap((pool, at) => [
        pool,
        ...keys.map((key) => `${key} ${[5, 2, 3][at]}/${[5, 2, 3][at]}`),
      ]);
    const shows = (keys: readonly string[], ...args: readonly string[]): Promise<true> =>
      until(`${args.join(" ")} shows ${keys.join(", ")}`, async () => {
        assert.deepEqual(held((await keyring(...args)).out), keys);
        return true;
      });
    // Retry, because a keyring query can miss a member.
    const change = (...args: readonly string[]): Promise<true> =>
      until(args.join(" "), async () => (await keyring(...args)).code === 0);
    await shows(pools(KEY), "-list");
    await change(`-install=${NEXT_KEY}`, "-relay-factor=2");
    await shows(pools(KEY, NEXT_KEY), "-list");
    await change(`-use=${NEXT_KEY}`);
    await shows(pools(NEXT_KEY), "-list-primary");
    assert.equal((await keyring(`-remove=${NEXT_KEY}`)).code, 1);
    await change(`-remove=${KEY}`, "-relay-factor=1");
    await shows(pools(NEXT_KEY).slice(2, 4), "-list", "-local-only");
  });

  it("estimate the round-trip time between their servers", async () => {
    const rtt = (...args: readonly string[]): Promise<Outcome> =>
      kvorum(["rtt", `-http-addr=http://${localServer.address}:8500`, ...args]);
    await until("both servers have coordinates", async () =>
      /^Estimated f1\.far <-> s1\.dc1 rtt: \d+\.\d{3} ms \(using WAN coordinates\)/.test(
        (await rtt("-wan", "f1.far", "s1.dc1")).out,
      ),
    );
    await until("rtt defaults to the local agent as the second node", async () =>
      /^Estimated f2\.far <-> s1\.dc1 rtt/.test((await rtt("-wan", "f2.far")).out),
    );
    assert.equal((await rtt("-wan", "f1")).code, 1);
  });

  it("keep forwarding requests after the remote leader is killed", async () => {
    const victim = await far.leader();
    await victim.kill();
    await until("a remote write succeeds", () =>
      localServer.api.put("far/key", "after", "?dc=far"),
    );
    assert.equal(await localServer.api.get("far/key", "dc=far"), "after");
  });
});
