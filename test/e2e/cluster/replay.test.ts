import assert from "node:assert/strict";
import { it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

const TRANSACTIONS = 400;
const KEYS_PER_TRANSACTION = 64;

it("a restarted follower serves no stale read from a partly replayed log", async () => {
  await using cluster = await Cluster.form({ servers: 3 });
  const leader = await cluster.leader();
  for (let batch = 0; batch < TRANSACTIONS; batch++) {
    const operations = Array.from({ length: KEYS_PER_TRANSACTION }, (_, at) => ({
      KV: { Verb: "set", Key: `filler/${batch}/${at}`, Value: "" },
    }));
    await leader.api.requestWithRetry("PUT", "/v1/txn", { body: JSON.stringify(operations) });
  }
  await leader.api.put("last", "written");
  const [follower] = await cluster.followers();
  assert(follower !== undefined);
  await until("the follower has the key", () => follower.api.get("last", "stale"));

  await follower.stop();
  follower.start();
  const response = await until(
    "the follower responds and knows the leader",
    async () => {
      const read = await follower.api.request("GET", "/v1/kv/last?stale&raw");
      return read.headers["x-consul-knownleader"] === "true" && read;
    },
    undefined,
    1,
  );
  assert.deepEqual([response.status, response.body.toString()], [200, "written"]);
});

it("a valid token is never denied while all servers restart", async () => {
  const master = "11111111-1111-4111-8111-111111111111";
  const acl = { enabled: true, default_policy: "deny", tokens: { master, agent: master } };
  await using cluster = await Cluster.plan({ servers: 3, config: { acl, bootstrap_expect: 3 } });
  const flags = cluster.servers.map(({ address }) => `-retry-join=${address}`);
  for (const server of cluster.servers) {
    server.api.token = master;
    server.start(flags);
  }
  const leader = await cluster.leader();
  await until("the master token works", () => leader.api.put("key", "value"));
  await Promise.all(cluster.servers.map((server) => server.kill()));

  const requests = [
    ["GET", "/v1/kv/key?stale"],
    ["GET", "/v1/operator/raft/configuration?stale"],
    ["PUT", "/v1/kv/key"],
  ] as const;
  const statuses = new Set<number>();
  const repeatUntilServed = cluster.servers.flatMap((server) =>
    requests.map(([method, path]) => {
      const isServed = async () => {
        const { status } = await server.api.request(method, path);
        statuses.add(status);
        return status === 200;
      };
      return until(`${server.name} serves ${method} ${path}`, isServed, 60_000, 5);
    }),
  );
  for (const server of cluster.servers) server.start(flags);
  await Promise.all(repeatUntilServed);
  assert.deepEqual(
    [...statuses].filter((status) => status >= 400 && status < 500),
    [],
  );
});
