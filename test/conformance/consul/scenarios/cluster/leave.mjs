const F = { node: "f1" },
  G = { node: "f2" },
  L = { node: "leader" };
const members = (n, want, note, more = {}) => ({
  ...n,
  do: "GET /v1/agent/members",
  unordered: true,
  pick: ["Name", "Status"],
  within: 25000,
  until: (r) =>
    r.json
      .map((m) => m.Status)
      .sort()
      .join() === want,
  note,
  ...more,
});
export default {
  title: "Three servers: a follower leaves gracefully",
  on: "cluster",
  fresh: true,
  steps: [
    { ...G, do: "PUT /v1/agent/service/register", body: { Name: "${p}-svc" } },
    {
      ...L,
      do: "GET /v1/catalog/service/${p}-svc",
      until: (r) => r.json.length === 1,
      idx: "any",
      pick: ["Node"],
    },
    {
      ...G,
      do: "PUT /v1/session/create",
      body: { Name: "${p}", LockDelay: "0s" },
      capture: { s: "body.ID" },
    },
    { ...G, do: "PUT /v1/kv/${p}/l?acquire=${s}", body: "x" },
    { ...G, do: "PUT /v1/agent/leave", timeout: 30000 },
    members(L, "1,1,3", "left: status 3"),
    members(F, "1,1,3"),
    {
      ...L,
      do: "GET /v1/status/peers",
      unordered: true,
      until: (r) => r.json.length === 2,
      within: 25000,
    },
    {
      ...L,
      do: "GET /v1/catalog/nodes",
      unordered: true,
      idx: "any",
      pick: ["Node"],
      until: (r) => r.json.length === 2,
      within: 25000,
      note: "the node is removed from the catalog",
    },
    {
      ...L,
      do: "GET /v1/catalog/service/${p}-svc",
      idx: "any",
      note: "the node's services are removed",
    },
    { ...L, do: "GET /v1/health/node/${node:f2}", idx: "any" },
    {
      ...L,
      do: "GET /v1/session/info/${s}",
      idx: "any",
      note: "the node's sessions are destroyed",
    },
    { ...L, do: "GET /v1/kv/${p}/l", idx: "any" },
    { ...F, do: "PUT /v1/kv/${p}/a", body: "still works" },
    { ...L, do: "GET /v1/kv/${p}/a" },
    { ...L, do: "GET /v1/operator/raft/configuration", unordered: ["Servers"], mask: ["Index"] },
    { op: "term", node: "f2" },
    { op: "start", node: "f2" },
    members(L, "1,1,1", "the node rejoins after a restart"),
    {
      ...L,
      do: "GET /v1/status/peers",
      unordered: true,
      until: (r) => r.json.length === 3,
      within: 40000,
    },
    { ...G, do: "GET /v1/kv/${p}/a", until: (r) => r.status === 200, within: 25000 },
  ],
};
