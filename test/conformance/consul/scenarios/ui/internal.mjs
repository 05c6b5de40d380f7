const m = { mine: true, idx: "any" };
export default {
  title: "Internal endpoints used by the web UI",
  setup: [
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.8.0.1",
        Service: {
          ID: "s1",
          Service: "${p}-web",
          Tags: ["x", "y"],
          Meta: { "external-source": "kit" },
        },
        Checks: [
          { CheckID: "n", Name: "n", Status: "passing" },
          { CheckID: "c", Name: "c", ServiceID: "s1", Status: "critical" },
        ],
      },
    },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-b",
        Address: "10.8.0.2",
        Service: { ID: "s1", Service: "${p}-web", Tags: ["x"] },
        Checks: [{ CheckID: "c", Name: "c", ServiceID: "s1", Status: "passing" }],
      },
    },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-b",
        Address: "10.8.0.2",
        Service: { ID: "s2", Service: "${p}-db" },
        Checks: [{ CheckID: "d", Name: "d", ServiceID: "s2", Status: "warning" }],
      },
    },
    { do: "PUT /v1/catalog/register", body: { Node: "${p}-c", Address: "10.8.0.3" } },
  ],
  cleanup: ["a", "b", "c"].map((n) => ({
    do: "PUT /v1/catalog/deregister",
    body: { Node: `\${p}-${n}` },
  })),
  steps: [
    { do: "GET /v1/internal/ui/nodes", ...m },
    { do: "GET /v1/internal/ui/nodes", q: { filter: 'Node == "${p}-c"' }, ...m },
    { do: "GET /v1/internal/ui/nodes", q: { filter: "Nope == 1" } },
    { do: "GET /v1/internal/ui/node/${p}-a" },
    { do: "GET /v1/internal/ui/node/${p}-c", note: "a node without services or checks" },
    { do: "GET /v1/internal/ui/node/${p}-nope" },
    { do: "GET /v1/internal/ui/node/" },
    { do: "GET /v1/internal/ui/services", ...m, unordered: "deep" },
    {
      do: "GET /v1/internal/ui/services",
      q: { filter: 'Node.Node == "${p}-a" or Service.Service == "${p}-db"' },
      ...m,
      unordered: "deep",
      replace: [],
    },
    { do: "GET /v1/internal/ui/services", q: { filter: "Nope == 1" } },
    { do: "GET /v1/internal/ui/services?dc=nowhere" },
    { do: "PUT /v1/internal/ui/services" },
    { do: "PUT /v1/internal/ui/nodes" },
    { do: "PUT /v1/internal/ui/node/x" },
    { do: "GET /v1/internal/ui/bogus" },
    {
      do: "GET /v1/internal/ui/nodes",
      ...m,
      pick: ["Node"],
      idx: undefined,
      capture: { i: "header.x-consul-index" },
    },
    {
      bg: "q",
      do: "GET /v1/internal/ui/nodes?index=${i}&wait=10s",
      mine: true,
      pick: ["Node"],
      time: [150, 2500],
    },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-c", Address: "10.8.0.3", Service: { Service: "${p}-late" } },
    },
    { await: "q", note: "blocking" },
  ],
};
