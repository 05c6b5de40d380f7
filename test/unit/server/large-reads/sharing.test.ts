import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { KeptPages } from "../../../../src/cluster/rpc/kept-pages.ts";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { collectPages } from "../../../../src/lib/util/page-stream.ts";
import { streamResponsePages } from "../../../../src/model/index.ts";
import { HealthReader } from "../../../../src/server/state/tables/health-reader.ts";
import { READ } from "../cluster.ts";
import { keyName, LargeCluster, ROOT } from "./large-cluster.ts";

const REQUESTS = {
  "KV.List": { prefix: "k/" as ByteString },
  "Health.ServiceNodes": { service: "web", connect: false, tags: [], nodeMeta: {}, near: "" },
};

describe("readers of one large list [slow]", () => {
  let cluster: LargeCluster;
  before(async () => {
    cluster = await LargeCluster.start();
  });
  after(() => cluster[Symbol.asyncDispose]());

  async function open(method: keyof typeof REQUESTS, server: "leader" | "follower", token = ROOT) {
    const { backend } = server === "leader" ? cluster.servers.leader : cluster.follower;
    const options = { ...READ, token, acceptsPages: true };
    const response = await backend.call(method, { ...REQUESTS[method], options });
    return streamResponsePages(method, response);
  }

  let policies = 0;
  /** Creates a token that can read everything but one key and one node. */
  async function createToken(hidden: number): Promise<string> {
    const Name = `hides-${policies++}`;
    const Rules = `key "${keyName(hidden)}" { policy = "deny" } node "n${hidden}" { policy = "deny" }
      key_prefix "" { policy = "read" } node_prefix "" { policy = "read" }
      service_prefix "" { policy = "read" }`;
    await cluster.write("acl/policy", { Name, Rules });
    return JSON.parse(await cluster.write("acl/token", { Policies: [{ Name }] })).SecretID;
  }

  for (const server of ["leader", "follower"] as const) {
    for (const method of ["KV.List", "Health.ServiceNodes"] as const)
      it(`share the pages of ${method} on a ${server} if their permissions are equal`, async () => {
        const tokens = [await createToken(10), await createToken(10)];
        const streams = await Promise.all(tokens.map((token) => open(method, server, token)));
        const [first = [], second = []] = await Promise.all(streams.map(collectPages));
        assert.ok(first.length > 1);
        assert.ok(first.every((page, at) => page === second[at]));
      });

    it(`get only their own rows from a ${server} if their pages have the same size`, async () => {
      const tokens = new Map([
        [10, await createToken(10)],
        [11, await createToken(11)],
      ]);
      const check = async (hidden: number, target: string, getName: (at: number) => string) => {
        const headers = { "X-Consul-Token": tokens.get(hidden) ?? ROOT };
        const text = await (await cluster.fetch(target, { headers }, cluster.ports[server])).text();
        for (const at of tokens.keys())
          assert.equal(text.includes(`"${getName(at)}"`), at !== hidden);
      };
      const checks = [10, 10, 11, 11, -1, 10].flatMap((hidden) => [
        check(hidden, "kv/k/?recurse", keyName),
        check(hidden, "health/service/web", (at) => `n${at}`),
      ]);
      await Promise.all(checks);
    });
  }

  for (const method of ["KV.List", "Health.ServiceNodes"] as const)
    it(`get the recurring pages of ${method} from the leader by reference`, async (t) => {
      const resolve = t.mock.method(KeptPages.prototype, "resolve");
      const count = async (server: "leader" | "follower") =>
        (await collectPages(await open(method, server))).flat().length;
      const counts = await Promise.all(Array.from({ length: 8 }, () => count("follower")));
      assert.deepEqual(new Set(counts), new Set([await count("leader")]));
      assert.ok(resolve.mock.calls.some(({ arguments: [field] }) => typeof field === "number"));
    });

  it("read each page of their view once while the catalog changes", async (t) => {
    const openHealth = () => open("Health.ServiceNodes", "leader");
    const [first, second] = [await openHealth(), await openHealth()];
    await cluster.write("catalog/register", {
      Node: "z",
      Address: "127.0.0.1",
      Service: { Service: "web" },
    });
    const oldCount = (await collectPages(first)).flat().length;
    assert.equal((await collectPages(await openHealth())).flat().length, oldCount + 1);
    const reads = t.mock.method(HealthReader.prototype, "serviceNodes");
    assert.equal((await collectPages(second)).flat().length, oldCount);
    assert.equal(reads.mock.callCount(), 0);
  });
});
