import assert from "node:assert/strict";
import { it } from "node:test";
import { QueryManager } from "../../../../src/cluster/gossip/queries.ts";

it("refuses a query after the pool has stopped, because it would never end", () => {
  const queries = new QueryManager({} as never);
  queries.close();
  const query = { name: "keys", payload: new Uint8Array() };
  assert.throws(() => queries.send(query), { code: "unavailable" });
});
