const F = { node: "f1" },
  L = { node: "leader" };
const members = (n, want, note, more = {}) => ({
  ...n,
  do: "GET /v1/agent/members",
  unordered: true,
  pick: ["Name", "Status"],
  within: 40000,
  until: (r) =>
    r.json
      .map((m) => m.Status)
      .sort()
      .join() === want,
  note,
  ...more,
});
export default {
  title: "Three servers: a follower dies, is forced out, is pruned",
  on: "cluster",
  fresh: true,
  config: { autopilot: { cleanup_dead_servers: false } },
  steps: [
    { node: "f2", do: "PUT /v1/agent/service/register", body: { Name: "${p}-svc" } },
    {
      ...L,
      do: "GET /v1/health/service/${p}-svc?passing",
      until: (r) => r.json.length === 1,
      idx: "any",
      pick: ["Service"],
      mask: ["CreateIndex", "ModifyIndex"],
    },
    { op: "kill", node: "f2" },
    members(L, "1,1,4", "failed: status 4"),
    members(F, "1,1,4"),
    {
      ...L,
      do: "GET /v1/health/node/${node:f2}",
      q: { filter: "CheckID == serfHealth" },
      idx: "any",
      mask: ["CreateIndex", "ModifyIndex"],
      until: (r) => r.json[0].Status === "critical",
      within: 25000,
      note: "serfHealth is critical",
    },
    { ...L, do: "GET /v1/health/service/${p}-svc?passing", idx: "any" },
    { ...L, do: "GET /v1/catalog/service/${p}-svc", idx: "any", pick: ["Node"], note: "it stays in the catalog" },
    { ...L, do: "GET /v1/status/peers", unordered: true, note: "and in raft" },
    { ...L, do: "PUT /v1/kv/${p}/a", body: "two of three", note: "writes go on" },
    { ...F, do: "PUT /v1/session/create", body: { Node: "${node:f2}" }, note: "no session on a dead node" },
    { ...F, do: "PUT /v1/agent/force-leave/${node:f2}" },
    members(L, "1,1,3", "left: status 3"),
    members(F, "1,1,3"),
    { ...L, do: "GET /v1/catalog/service/${p}-svc", idx: "any", until: (r) => r.json.length === 0, within: 25000, note: "gone from the catalog" },
    { ...L, do: "GET /v1/catalog/nodes", idx: "any", unordered: true, pick: ["Node"], until: (r) => r.json.length === 2, within: 25000 },
    { ...L, do: "GET /v1/status/peers", unordered: true, until: (r) => r.json.length === 2, within: 25000 },
    { ...L, do: "PUT /v1/agent/force-leave/${node:f2}?prune" },
    members(L, "1,1", "pruned: not in the list any more"),
    { ...L, do: "PUT /v1/agent/force-leave/${node:f2}", note: "nobody knows it any more" },
    { ...F, do: "PUT /v1/kv/${p}/a", body: "still" },
  ],
};
