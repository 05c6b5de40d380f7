export default {
  title: "Sessions: TTL expiry (with a reduced session_ttl_min)",
  config: { session_ttl_min: "1s" },
  cleanup: ["PUT /v1/session/destroy/${s}", "PUT /v1/session/destroy/${s2}"],
  steps: [
    {
      do: "PUT /v1/session/create",
      body: { Name: "${p}", TTL: "500ms" },
      note: "the error reports the configured minimum",
    },
    {
      do: "PUT /v1/session/create",
      body: { Name: "${p}", TTL: "3s", LockDelay: "0s" },
      capture: { s: "body.ID" },
    },
    {
      do: "PUT /v1/session/create",
      body: { Name: "${p}-2", TTL: "3s", LockDelay: "0s", Behavior: "delete" },
      capture: { s2: "body.ID" },
    },
    { do: "PUT /v1/kv/${p}/l?acquire=${s}", body: "x" },
    { do: "PUT /v1/kv/${p}/d?acquire=${s2}", body: "x" },
    { do: "GET /v1/kv/${p}/l", capture: { i: "header.x-consul-index" } },
    { bg: "q", do: "GET /v1/kv/${p}/l?index=${i}&wait=30s", time: [3600, 18000], timeout: 40000 },
    { sleep: 2400 },
    { do: "PUT /v1/session/renew/${s}", note: "renewed in time" },
    { sleep: 2400 },
    { do: "PUT /v1/session/renew/${s}" },
    { sleep: 2400 },
    { do: "GET /v1/session/info/${s}", note: "the renewed session is still valid after 7.2 s" },
    {
      do: "GET /v1/session/info/${s2}",
      note: "the unrenewed session expired after twice its TTL",
    },
    { do: "GET /v1/kv/${p}/d", note: "the expired session's key was deleted" },
    {
      await: "q",
      note: "without renewal, the lock is released after 1 to 2 TTLs and the query wakes",
    },
    { do: "GET /v1/session/info/${s}" },
    { do: "PUT /v1/session/renew/${s}", note: "renewal of an expired session" },
    { do: "PUT /v1/kv/${p}/l?acquire=${s}", body: "x" },
  ],
};
