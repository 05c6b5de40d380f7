const brief = { pick: ["Node", "ServiceID"] };
export default {
  title: "Agent cache: ?cached on catalog and health",
  setup: [
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.2.9.1",
        Service: { ID: "s1", Service: "${p}-s", Port: 1 },
        Check: { CheckID: "c", Name: "c", ServiceID: "s1", Status: "passing" },
      },
    },
  ],
  cleanup: [
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-a" } },
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-b" } },
  ],
  steps: [
    { do: "GET /v1/catalog/service/${p}-s?cached", ...brief, note: "first request: MISS" },
    {
      do: "GET /v1/catalog/service/${p}-s?cached",
      ...brief,
      note: "second request: HIT, with an Age header",
    },
    { do: "GET /v1/catalog/service/${p}-s", ...brief, note: "without cached: no X-Cache" },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-b",
        Address: "10.2.9.2",
        Service: { ID: "s1", Service: "${p}-s", Port: 2 },
      },
    },
    {
      do: "GET /v1/catalog/service/${p}-s?cached",
      ...brief,
      until: (r) => r.json.length === 2,
      note: "the cache refreshes itself in the background",
    },
    {
      do: "GET /v1/health/service/${p}-s?cached",
      omit: ["CreateIndex", "ModifyIndex"],
      pick: ["Service"],
    },
    {
      do: "GET /v1/health/service/${p}-s?cached",
      pick: ["Checks"],
      omit: ["CreateIndex", "ModifyIndex", "Definition"],
    },
    {
      do: "GET /v1/health/service/${p}-s?cached&passing",
      omit: ["CreateIndex", "ModifyIndex"],
      pick: ["Service"],
      note: "the passing filter is applied to the cached result",
    },
    { do: "GET /v1/health/service/${p}-s?cached&consistent" },
    {
      do: "GET /v1/catalog/service/${p}-s?cached",
      ...brief,
      capture: { i: "header.x-consul-index" },
    },
    {
      bg: "q",
      do: "GET /v1/catalog/service/${p}-s?cached&index=${i}&wait=10s",
      ...brief,
      time: [150, 2500],
    },
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-b" } },
    { await: "q", note: "a blocking query served from the cache" },
    {
      do: "GET /v1/catalog/nodes?cached",
      mine: true,
      idx: "any",
      pick: ["Node"],
      note: "?cached is ignored on endpoints that do not support caching",
    },
    { do: "GET /v1/catalog/datacenters?cached", drop: ["X-Cache", "Age"] },
    { do: "GET /v1/catalog/datacenters?cached" },
    { do: "GET /v1/health/state/any?cached", mine: true, idx: "any", pick: ["Node"] },
  ],
};
