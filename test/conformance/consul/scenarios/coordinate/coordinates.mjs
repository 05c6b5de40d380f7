const c = { Vec: [0.1, 0.2, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0.001 };
const detail = [[/(Request decode failed: ).*/s, "$1<detail>"]];
export default {
  title: "Coordinates: updates, reads and sorting with ?near",
  setup: ["a", "b", "c"].map((n) => ({
    do: "PUT /v1/catalog/register",
    body: { Node: `\${p}-${n}`, Address: "10.5.0.1", Service: { ID: "s", Service: "${p}-s" } },
  })),
  cleanup: ["a", "b", "c"].map((n) => ({
    do: "PUT /v1/catalog/deregister",
    body: { Node: `\${p}-${n}` },
  })),
  steps: [
    { do: "GET /v1/coordinate/datacenters", mask: ["Adjustment", "Error", "Height", "Vec"] },
    { do: "GET /v1/coordinate/node/${p}-a", note: "no coordinate yet: 404" },
    { do: "PUT /v1/coordinate/update", body: { Node: "${p}-a", Coord: c } },
    {
      do: "PUT /v1/coordinate/update",
      body: { Node: "${p}-b", Coord: { ...c, Vec: [9, 0, 0, 0, 0, 0, 0, 0] } },
    },
    {
      do: "PUT /v1/coordinate/update",
      body: { Node: "${p}-c", Segment: "", Coord: { ...c, Vec: [3, 0, 0, 0, 0, 0, 0, 0] } },
    },
    {
      do: "GET /v1/coordinate/node/${p}-c",
      until: (r) => r.status === 200,
      within: 15000,
      idx: "any",
      note: "updates are written in batches",
    },
    { do: "GET /v1/coordinate/node/${p}-a?segment=", idx: "any" },
    { do: "GET /v1/coordinate/node/${p}-a?segment=nope", idx: "any" },
    { do: "GET /v1/coordinate/nodes", mine: true, idx: "any" },
    { do: "GET /v1/coordinate/nodes?segment=", mine: true, idx: "any", pick: ["Node", "Segment"] },
    { do: "GET /v1/coordinate/nodes?segment=nope", mine: true, idx: "any" },
    {
      do: "GET /v1/catalog/service/${p}-s?near=${p}-a",
      pick: ["Node"],
      note: "sorted by distance from node a",
    },
    { do: "GET /v1/catalog/service/${p}-s?near=${p}-b", pick: ["Node"] },
    {
      do: "GET /v1/health/service/${p}-s?near=${p}-b",
      pick: ["Node"],
      omit: [
        "CreateIndex",
        "ModifyIndex",
        "ID",
        "Meta",
        "TaggedAddresses",
        "Address",
        "Datacenter",
      ],
    },
    { do: "GET /v1/catalog/nodes?near=${p}-c", mine: true, idx: "any", pick: ["Node"] },
    { do: "GET /v1/coordinate/node/${p}-nope", idx: "any" },
    { do: "GET /v1/coordinate/node/", idx: "any" },
    {
      do: "PUT /v1/coordinate/update",
      body: { Node: "${p}-nope", Coord: c },
      note: "an update for an unknown node is accepted without an error",
    },
    {
      do: "PUT /v1/coordinate/update",
      body: { Node: "${p}-a", Coord: { ...c, Vec: [1, 2] } },
      note: "a wrong number of dimensions",
    },
    { do: "PUT /v1/coordinate/update", body: { Coord: c }, note: "no node" },
    { do: "PUT /v1/coordinate/update", body: "nonsense", replace: detail },
    { do: "PUT /v1/coordinate/update?dc=nowhere", body: { Node: "${p}-a", Coord: c } },
    { do: "GET /v1/coordinate/update" },
    { do: "PUT /v1/coordinate/nodes" },
    { do: "POST /v1/coordinate/datacenters" },
    { do: "GET /v1/coordinate/nodes?dc=nowhere" },
  ],
};
