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
