const reg = (body, note, more = {}) => ({ do: "PUT /v1/catalog/register", body, note, ...more });
const id = "bbbb1111-bbbb-2222-cccc-333344445555";
export default {
  title: "Catalog: registration and lookups",
  cleanup: ["-a", "-b", "-c", "-d", "-e"].map((n) => ({
    do: "PUT /v1/catalog/deregister",
    body: { Node: `\${p}${n}` },
  })),
  steps: [
    reg({ Node: "${p}-a", Address: "10.2.0.1" }, "a node without services or checks"),
    { do: "GET /v1/catalog/node/${p}-a" },
    { do: "GET /v1/catalog/node-services/${p}-a" },
    reg({ Node: "${p}-a", Address: "10.2.0.1" }, "repeats the same registration"),
    { do: "GET /v1/catalog/node/${p}-a", note: "the node and its indexes are unchanged" },
    reg(
      {
        Node: "${p}-a",
        Address: "10.2.0.2",
        ID: id,
        Datacenter: "dc1",
        TaggedAddresses: { lan: "10.2.0.2", wan: "198.18.0.2" },
        NodeMeta: { os: "plan9", "a b": "c/d" },
      },
      "address, ID, tagged addresses, meta",
    ),
    { do: "GET /v1/catalog/node/${p}-a" },
    { do: `GET /v1/catalog/node/${id}`, note: "looks up the node by ID" },
    { do: "GET /v1/catalog/nodes", mine: true, idx: "any" },
    reg(
      { Node: "${p}-a", Address: "10.2.0.3", Service: { Service: "${p}-web" } },
      "a service with only a name",
    ),
    { do: "GET /v1/catalog/service/${p}-web" },
    {
      do: "GET /v1/catalog/node/${p}-a",
      note: "the registration also updated the node, clearing its ID, addresses and meta",
    },
    reg(
      {
        Node: "${p}-a",
        Address: "10.2.0.9",
        SkipNodeUpdate: true,
        Service: {
          ID: "${p}-web2",
          Service: "${p}-web",
          Port: 8080,
          Address: "10.9.9.9",
          Tags: ["b", "a", "b"],
          Meta: { v: "1" },
          EnableTagOverride: true,
          Weights: { Passing: 10, Warning: 2 },
          TaggedAddresses: {
            lan: { Address: "10.9.9.9", Port: 81 },
            wan: { address: "198.18.0.9", port: 82 },
          },
        },
      },
      "SkipNodeUpdate; all the fields of a service",
    ),
    { do: "GET /v1/catalog/service/${p}-web", note: "two instances; the node kept its address" },
    { do: "GET /v1/catalog/service/${p}-web?tag=a" },
    { do: "GET /v1/catalog/service/${p}-web?tag=A", note: "tag matching is case-insensitive" },
    { do: "GET /v1/catalog/service/${p}-web?tag=a&tag=b" },
    { do: "GET /v1/catalog/service/${p}-web?tag=a&tag=c" },
    { do: "GET /v1/catalog/node/${p}-a", note: "services as a map by ID" },
    { do: "GET /v1/catalog/node-services/${p}-a", note: "services as a list" },
    { do: "GET /v1/catalog/services", mine: true, unordered: "deep", idx: "any" },
    reg(
      {
        Node: "${p}-b",
        Address: "10.2.0.4",
        Check: { CheckID: "c1", Name: "one", Status: "passing", Notes: "n", Output: "o" },
      },
      "a node with a check",
    ),
    { do: "GET /v1/health/node/${p}-b" },
    reg(
      {
        Node: "${p}-b",
        Address: "10.2.0.4",
        Service: { ID: "s", Service: "${p}-db", Tags: ["x"] },
        Checks: [
          { CheckID: "c2", Name: "two", Status: "warning", ServiceID: "s" },
          { Name: "named only", Status: "critical" },
        ],
      },
      "several checks; one has no ID",
    ),
    { do: "GET /v1/health/node/${p}-b", note: "the check ID defaults to the check name" },
    reg(
      {
        Node: "${p}-b",
        Address: "10.2.0.4",
        Service: { ID: "s", Service: "${p}-db", Tags: ["y"] },
      },
      "changed tags",
    ),
    {
      do: "GET /v1/health/node/${p}-b",
      note: "ServiceTags of the check are not updated with the service",
    },
    reg(
      { Node: "${p}-b", Address: "10.2.0.4", Check: { CheckID: "c1", Name: "one", Status: "" } },
      "an empty status becomes critical",
    ),
    { do: "GET /v1/health/node/${p}-b" },
    reg({
      Node: "${p}-c",
      Address: "10.2.0.5",
      Service: { Service: "${p}-native", Connect: { Native: true } },
    }),
    { do: "GET /v1/catalog/connect/${p}-native" },
    reg({
      Node: "${p}-c",
      Address: "10.2.0.5",
      Service: {
        Kind: "connect-proxy",
        Service: "${p}-proxy",
        Port: 20000,
        Proxy: { DestinationServiceName: "${p}-db" },
      },
    }),
    {
      do: "GET /v1/catalog/connect/${p}-db",
      note: "a proxy is listed under its destination service, with the destination's index",
    },
    { do: "GET /v1/catalog/service/${p}-proxy" },
    reg({ Node: "${p}-d", Address: "not an address" }, "the address is not validated"),
    { do: "GET /v1/catalog/node/${p}-d" },
    reg(
      { Node: "${p}-e", Address: "10.2.0.7", Service: { Service: "${p}-e", Tags: [] } },
      "an empty list of tags",
    ),
    { do: "GET /v1/catalog/service/${p}-e" },
  ],
};
