const dereg = (body, note) => ({ do: "PUT /v1/catalog/deregister", body, note });
export default {
  title: "Catalog: deregister node, service, check; blocking queries",
  setup: [
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.2.1.1",
        Service: { ID: "s1", Service: "${p}-s" },
        Checks: [
          { CheckID: "n", Name: "n", Status: "passing" },
          { CheckID: "c1", Name: "c1", ServiceID: "s1", Status: "passing" },
        ],
      },
    },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.2.1.1",
        Service: { ID: "s2", Service: "${p}-s" },
        Check: { CheckID: "c2", Name: "c2", ServiceID: "s2", Status: "passing" },
      },
    },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-b", Address: "10.2.1.2", Service: { ID: "s1", Service: "${p}-s" } },
    },
  ],
  cleanup: ["-a", "-b"].map((n) => ({
    do: "PUT /v1/catalog/deregister",
    body: { Node: `\${p}${n}` },
  })),
  steps: [
    {
      do: "GET /v1/catalog/service/${p}-s",
      capture: { i: "header.x-consul-index" },
      note: "ordered by node, then service ID",
    },
    { bg: "q", do: "GET /v1/catalog/service/${p}-s?index=${i}&wait=10s", time: [150, 2500] },
    dereg({ Node: "${p}-a", ServiceID: "s2" }, "deregisters a service"),
    { await: "q", capture: { i: "header.x-consul-index" } },
    {
      do: "GET /v1/health/node/${p}-a",
      note: "the service's check was also removed",
      capture: { h: "header.x-consul-index" },
    },
    { bg: "q", do: "GET /v1/health/node/${p}-a?index=${h}&wait=10s", time: [150, 2500] },
    dereg({ Node: "${p}-a", CheckID: "n" }, "deregisters a check"),
    { await: "q" },
    {
      do: "GET /v1/catalog/service/${p}-s",
      capture: { i: "header.x-consul-index" },
      note: "a change to a node check advances the index of the node's services",
    },
    { bg: "q", do: "GET /v1/catalog/service/${p}-s?index=${i}&wait=800ms", time: [790, 1800] },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-b", Address: "10.2.1.2", Service: { Service: "${p}-other" } },
    },
    { await: "q", note: "a change to another service does not wake the query" },
    dereg(
      { Node: "${p}-a", ServiceID: "s1", CheckID: "c1" },
      "with both ServiceID and CheckID, the service is removed",
    ),
    { do: "GET /v1/catalog/node/${p}-a" },
    { do: "GET /v1/health/node/${p}-a" },
    { do: "GET /v1/catalog/service/${p}-s", capture: { i: "header.x-consul-index" } },
    { bg: "q", do: "GET /v1/catalog/service/${p}-s?index=${i}&wait=10s", time: [150, 2500] },
    dereg({ Node: "${p}-b" }, "deregisters a node"),
    {
      await: "q",
      note: "removing the last instance returns an empty list with a higher index",
      capture: { i: "header.x-consul-index" },
    },
    { do: "GET /v1/catalog/node/${p}-b" },
    { do: "GET /v1/catalog/services", mine: true, idx: "any" },
    { bg: "q", do: "GET /v1/catalog/service/${p}-s?index=${i}&wait=10s", time: [150, 2500] },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-a", Address: "10.2.1.1", Service: { ID: "s9", Service: "${p}-s" } },
    },
    { await: "q", note: "re-registering a removed service wakes the query" },
    { do: "GET /v1/catalog/nodes", mine: true, capture: { i: "header.x-consul-index" } },
    { bg: "q", do: "GET /v1/catalog/nodes?index=${i}&wait=10s", mine: true, time: [150, 2500] },
    { do: "PUT /v1/catalog/register", body: { Node: "${p}-b", Address: "10.2.1.5" } },
    { await: "q", note: "a blocking query on the node list" },
    {
      do: "GET /v1/catalog/services",
      mine: true,
      unordered: "deep",
      capture: { i: "header.x-consul-index" },
    },
    {
      bg: "q",
      do: "GET /v1/catalog/services?index=${i}&wait=10s",
      mine: true,
      unordered: "deep",
      time: [150, 2500],
    },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-b",
        Address: "10.2.1.5",
        Service: { Service: "${p}-t", Tags: ["one", "two"] },
      },
    },
    { await: "q", note: "a blocking query on the service list" },
  ],
};
