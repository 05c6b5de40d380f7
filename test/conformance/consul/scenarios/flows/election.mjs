export default {
  title: "Flow: leader election between two clients with sessions",
  cleanup: ["PUT /v1/session/destroy/${a}", "PUT /v1/session/destroy/${b}"],
  steps: [
    {
      do: "PUT /v1/session/create",
      body: { Name: "${p}-a", TTL: "15s", LockDelay: "0s" },
      capture: { a: "body.ID" },
    },
    {
      do: "PUT /v1/session/create",
      body: { Name: "${p}-b", TTL: "15s", LockDelay: "0s" },
      capture: { b: "body.ID" },
    },
    { do: "PUT /v1/kv/${p}/leader?acquire=${a}", body: '{"name":"a"}', note: "a wins" },
    { do: "PUT /v1/kv/${p}/leader?acquire=${b}", body: '{"name":"b"}', note: "b does not" },
    { do: "GET /v1/kv/${p}/leader?consistent", capture: { i: "header.x-consul-index" } },
    { bg: "watch", do: "GET /v1/kv/${p}/leader?index=${i}&wait=20s", time: [150, 3000] },
    { do: "PUT /v1/session/renew/${a}" },
    { do: "PUT /v1/kv/${p}/leader?release=${a}", body: "", note: "a steps down" },
    { await: "watch", note: "b sees it", capture: { i: "header.x-consul-index" } },
    { do: "PUT /v1/kv/${p}/leader?acquire=${b}", body: '{"name":"b"}' },
    { do: "GET /v1/kv/${p}/leader", capture: { i: "header.x-consul-index" } },
    { bg: "watch", do: "GET /v1/kv/${p}/leader?index=${i}&wait=20s", time: [150, 3000] },
    { do: "PUT /v1/session/destroy/${b}", note: "b goes away" },
    { await: "watch", note: "a sees it" },
    { do: "PUT /v1/kv/${p}/leader?acquire=${a}", body: '{"name":"a"}', note: "and takes over" },
    { do: "GET /v1/kv/${p}/leader" },
    {
      do: "PUT /v1/txn",
      body: [
        { KV: { Verb: "check-session", Key: "${p}/leader", Session: "${a}" } },
        { KV: { Verb: "set", Key: "${p}/state", Value: "MQ==" } },
      ],
      note: "a fenced write",
    },
    {
      do: "PUT /v1/txn",
      body: [
        { KV: { Verb: "check-session", Key: "${p}/leader", Session: "${b}" } },
        { KV: { Verb: "set", Key: "${p}/state", Value: "Mg==" } },
      ],
      note: "refused to the one that lost",
    },
    { do: "GET /v1/kv/${p}/state?raw" },
  ],
};
