const kv = (Verb, Key, more = {}) => ({ KV: { Verb, Key: `\${p}/${Key}`, ...more } });
const txn = (note, ...ops) => ({ do: "PUT /v1/txn", body: ops, note });
export default {
  title: "Txn: atomicity, ordering, indexes, errors",
  steps: [
    txn(
      "several sets share one index",
      kv("set", "a", { Value: "MQ==" }),
      kv("set", "b", { Value: "Mg==" }),
      kv("set", "c", { Value: "Mw==" }),
    ),
    { do: "GET /v1/kv/${p}/?recurse", capture: { i: "header.x-consul-index" } },
    txn(
      "a later failure rolls the earlier writes back: 409",
      kv("set", "a", { Value: "eA==" }),
      kv("get", "missing"),
      kv("set", "d", { Value: "eA==" }),
    ),
    { do: "GET /v1/kv/${p}/?recurse", note: "the data and the index are unchanged" },
    txn(
      "every failed operation is reported",
      kv("get", "no1"),
      kv("set", "a", { Value: "eA==" }),
      kv("check-not-exists", "b"),
      kv("check-index", "c", { Index: 1 }),
    ),
    txn(
      "a set is seen by a later get of the same transaction",
      kv("set", "e", { Value: "ZQ==" }),
      kv("get", "e"),
    ),
    txn(
      "a set is seen by a later get-tree",
      kv("set", "tree/1", { Value: "MQ==" }),
      kv("set", "tree/2", { Value: "Mg==" }),
      kv("get-tree", "tree/"),
    ),
    txn("delete then get fails", kv("delete", "e"), kv("get", "e")),
    txn(
      "check-not-exists succeeds after a delete",
      kv("delete", "e"),
      kv("check-not-exists", "e"),
      kv("set", "e", { Value: "bmV3" }),
    ),
    { do: "GET /v1/kv/${p}/e", note: "a key deleted and recreated in one transaction" },
    txn("the same key twice", kv("set", "f", { Value: "MQ==" }), kv("set", "f", { Value: "Mg==" })),
    { do: "GET /v1/kv/${p}/f" },
    txn("a set of the same value", kv("set", "f", { Value: "Mg==" })),
    {
      do: "GET /v1/kv/${p}/f",
      note: "checks whether setting the same value changes ModifyIndex",
      capture: { i: "header.x-consul-index" },
    },
    { bg: "q", do: "GET /v1/kv/${p}/f?index=${i}&wait=10s", time: [150, 2500] },
    txn("a transaction wakes blocking queries", kv("set", "f", { Value: "Mw==" })),
    { await: "q" },
    { do: "PUT /v1/txn", body: [], note: "no operations" },
    { do: "PUT /v1/txn?stale", body: [kv("get", "f")], note: "read-only and stale" },
    { do: "PUT /v1/txn?consistent", body: [kv("get", "f")] },
    {
      do: "PUT /v1/txn?stale",
      body: [kv("set", "f", { Value: "NA==" })],
      note: "the consistency mode is ignored for writes",
    },
    { do: "PUT /v1/txn?dc=dc1", body: [kv("get", "f")] },
    { do: "PUT /v1/txn?dc=nowhere", body: [kv("get", "f")] },
    {
      do: "PUT /v1/txn",
      body: Array.from({ length: 64 }, (_, i) => kv("set", `many/${i}`, { Value: "eA==" })),
      note: "64 operations",
    },
    { do: "GET /v1/kv/${p}/many/?keys" },
    {
      do: "PUT /v1/txn",
      body: Array.from({ length: 65 }, (_, i) => kv("set", `many/${i}`, { Value: "eA==" })),
      note: "65 operations",
    },
    {
      do: "PUT /v1/txn",
      body: Array.from({ length: 65 }, (_, i) => kv("get", `many/${i}`)),
      note: "65 reads",
    },
  ],
};
