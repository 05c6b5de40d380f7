export default {
  title: "KV: check-and-set",
  steps: [
    { do: "PUT /v1/kv/${p}/a?cas=0", body: "one", note: "cas=0 writes only if the key is absent" },
    { do: "PUT /v1/kv/${p}/a?cas=0", body: "two", note: "returns false because the key exists" },
    { do: "GET /v1/kv/${p}/a", capture: { m: "body[0].ModifyIndex" } },
    { do: "PUT /v1/kv/${p}/a?cas=${m-1}", body: "three" },
    { do: "PUT /v1/kv/${p}/a?cas=${m+1}", body: "three" },
    { do: "PUT /v1/kv/${p}/a?cas=${m}", body: "three" },
    { do: "GET /v1/kv/${p}/a", capture: { m2: "body[0].ModifyIndex" } },
    { do: "PUT /v1/kv/${p}/a?cas=${m}", body: "four", note: "the previous index is now stale" },
    { do: "PUT /v1/kv/${p}/a?cas=${m2}&flags=9", body: "four" },
    { do: "GET /v1/kv/${p}/a" },
    { do: "PUT /v1/kv/${p}/none?cas=5", body: "x", note: "a non-zero index on a missing key" },
    { do: "GET /v1/kv/${p}/none" },
    { do: "PUT /v1/kv/${p}/a?cas=abc", body: "x" },
    { do: "PUT /v1/kv/${p}/a?cas=-1", body: "x" },
    { do: "PUT /v1/kv/${p}/a?cas=", body: "x" },
    { do: "PUT /v1/kv/${p}/a?cas", body: "x" },
    {
      parallel: Array.from({ length: 6 }, (_, i) => ({
        do: "PUT /v1/kv/${p}/race?cas=0",
        body: `r${i}`,
      })),
      note: "exactly one of six concurrent CAS writes succeeds",
    },
    { do: "GET /v1/kv/${p}/race", omit: ["Value"] },
  ],
};
