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
    {
      do: "PUT /v1/kv/${p}/leader?acquire=${a}",
      body: '{"name":"a"}',
      note: "client A acquires the lock",
    },
    {
      do: "PUT /v1/kv/${p}/leader?acquire=${b}",
      body: '{"name":"b"}',
      note: "client B fails to acquire the lock",
    },
    { do: "GET /v1/kv/${p}/leader?consistent", capture: { i: "header.x-consul-index" } },
    { bg: "watch", do: "GET /v1/kv/${p}/leader?index=${i}&wait=20s", time: [150, 3000] },
    { do: "PUT /v1/session/renew/${a}" },
    { do: "PUT /v1/kv/${p}/leader?release=${a}", body: "", note: "client A steps down" },
    {
      await: "watch",
      note: "client B observes the release",
      capture: { i: "header.x-consul-index" },
    },
    { do: "PUT /v1/kv/${p}/leader?acquire=${b}", body: '{"name":"b"}' },
    { do: "GET /v1/kv/${p}/leader", capture: { i: "header.x-consul-index" } },
    { bg: "watch", do: "GET /v1/kv/${p}/leader?index=${i}&wait=20s", time: [150, 3000] },
    { do: "PUT /v1/session/destroy/${b}", note: "client B's session is destroyed" },
    { await: "watch", note: "client A observes the release" },
    {
      do: "PUT /v1/kv/${p}/leader?acquire=${a}",
      body: '{"name":"a"}',
      note: "client A reacquires the lock",
    },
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
      note: "the former leader's write is rejected",
    },
    { do: "GET /v1/kv/${p}/state?raw" },
  ],
};
