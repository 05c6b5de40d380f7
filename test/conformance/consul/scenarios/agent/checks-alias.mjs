const reg = (body, note) => ({ do: "PUT /v1/agent/check/register", body, note });
const is = (id, status, note, more = {}) => ({
  do: "GET /v1/agent/checks",
  mine: id,
  q: { filter: `CheckID == "\${p}-${id}"` },
  note,
  within: 9000,
  until: (r, v) => {
    const c = r.json[`${v.p}-${id}`];
    return c && c.Status === status && (more.out === undefined || c.Output.includes(more.out));
  },
  ...more,
});
// Cleanup leaves node ${p}-ext in the catalog, because Consul 1.8.7 crashes with a nil pointer
// dereference when the target node of an alias check is removed.
export default {
  title: "Agent: alias checks",
  cleanup: ["alias", "ttl", "node", "of-node", "late"]
    .map((s) => `PUT /v1/agent/check/deregister/\${p}-${s}`)
    .concat(
      "PUT /v1/agent/service/deregister/${p}-svc",
      "PUT /v1/agent/service/deregister/${p}-front",
      "PUT /v1/agent/service/deregister/${p}-later",
      {
        do: "PUT /v1/catalog/register",
        body: {
          Node: "${p}-ext",
          Address: "10.4.9.9",
          Check: { CheckID: "x", Name: "x", Status: "passing" },
        },
      },
    ),
  steps: [
    { do: "PUT /v1/agent/service/register", body: { Name: "${p}-svc", Port: 1 } },
    { do: "PUT /v1/agent/service/register", body: { Name: "${p}-front", Port: 2 } },
    reg({ ID: "${p}-ttl", Name: "ttl", ServiceID: "${p}-svc", TTL: "60s", Status: "passing" }),
    reg({ ID: "${p}-alias", Name: "al", ServiceID: "${p}-front", AliasService: "${p}-svc" }),
    is("alias", "passing", "alias of a service"),
    { do: "PUT /v1/agent/check/warn/${p}-ttl?note=hm" },
    is("alias", "warning", "the alias mirrors the target's status"),
    { do: "PUT /v1/agent/check/fail/${p}-ttl?note=dead" },
    is("alias", "critical", "the output names the check that failed", { out: "ttl" }),
    { do: "PUT /v1/agent/check/pass/${p}-ttl?note=fine" },
    is("alias", "passing", "all target checks are passing", { out: "All" }),
    { do: "PUT /v1/agent/check/deregister/${p}-ttl" },
    is("alias", "passing", "a service without checks is passing", { out: "No checks" }),
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-ext",
        Address: "10.4.9.9",
        Check: { CheckID: "x", Name: "x", Status: "warning" },
      },
    },
    reg({ ID: "${p}-of-node", Name: "on", ServiceID: "${p}-front", AliasNode: "${p}-ext" }),
    is("of-node", "warning", "alias of another node"),
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-ext",
        Address: "10.4.9.9",
        Check: { CheckID: "x", Name: "x", Status: "critical", Output: "bad" },
      },
    },
    is("of-node", "critical", "the alias mirrors the node's status", { out: "bad" }),
  ],
};
