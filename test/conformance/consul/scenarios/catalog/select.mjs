const svc = (n, addr, meta, s) => ({
  do: "PUT /v1/catalog/register",
  body: { Node: `\${p}-${n}`, Address: addr, NodeMeta: meta, Service: s },
});
const f = (path, filter, note, more = {}) => ({
  do: `GET ${path}`,
  q: { filter },
  note,
  idx: "any",
  ...more,
});
const S = "/v1/catalog/service/${p}-web",
  N = "/v1/catalog/nodes";
export default {
  title: "Catalog: filter expressions, node-meta, near, datacenters",
  setup: [
    svc(
      "a",
      "10.2.2.1",
      { zone: "x", rack: "1", mark: "${p}" },
      {
        ID: "w1",
        Service: "${p}-web",
        Port: 80,
        Tags: ["v1", "blue"],
        Meta: { env: "prod", ver: "1.2" },
      },
    ),
    svc(
      "b",
      "10.2.2.2",
      { zone: "y", rack: "1", mark: "${p}" },
      { ID: "w2", Service: "${p}-web", Port: 81, Tags: ["v2"], Meta: { env: "qa" } },
    ),
    svc(
      "c",
      "10.2.2.3",
      { zone: "x", mark: "${p}" },
      { ID: "w3", Service: "${p}-web", Port: 82, EnableTagOverride: true },
    ),
  ],
  cleanup: ["-a", "-b", "-c"].map((n) => ({
    do: "PUT /v1/catalog/deregister",
    body: { Node: `\${p}${n}` },
  })),
  steps: [
    { do: `GET ${N}?node-meta=mark:\${p}`, idx: "any" },
    { do: `GET ${N}?node-meta=mark:\${p}&node-meta=zone:x`, idx: "any", pick: ["Node"] },
    { do: `GET ${N}?node-meta=mark:\${p}&node-meta=zone:z`, idx: "any" },
    {
      do: `GET ${N}?node-meta=zone`,
      note: "no colon: key with an empty value",
      mine: true,
      idx: "any",
    },
    {
      do: "GET /v1/catalog/services?node-meta=mark:${p}&node-meta=rack:1",
      unordered: "deep",
      idx: "any",
    },
    { do: "GET /v1/catalog/services?node-meta=mark:${p}&node-meta=rack:9", idx: "any" },
    { do: `GET ${S}?node-meta=zone:x`, idx: "any", pick: ["Node", "ServiceID"] },
    {
      do: `GET ${S}?near=_agent`,
      idx: "any",
      pick: ["Node", "ServiceID"],
      note: "without coordinates, the order is unchanged",
    },
    { do: `GET ${S}?near=\${p}-b`, idx: "any", pick: ["Node", "ServiceID"] },
    { do: `GET ${N}?near=\${p}-nope&node-meta=mark:\${p}`, idx: "any", pick: ["Node"] },
    { do: "GET /v1/catalog/datacenters" },
    f(S, 'ServiceMeta.env == "prod"', "equality", { pick: ["ServiceID"] }),
    f(S, "ServiceMeta.env == prod", "an unquoted value", { pick: ["ServiceID"] }),
    f(S, "ServiceMeta.env != prod", "not equal: true for a missing key", { pick: ["ServiceID"] }),
    f(S, 'ServiceMeta["env"] == `qa`', "brackets and backticks", { pick: ["ServiceID"] }),
    f(S, "v1 in ServiceTags", "in", { pick: ["ServiceID"] }),
    f(S, 'ServiceTags contains "blue"', "contains", { pick: ["ServiceID"] }),
    f(S, '"v1" not in ServiceTags', "not in", { pick: ["ServiceID"] }),
    f(S, "ServiceTags is empty", "is empty", { pick: ["ServiceID"] }),
    f(S, "ServiceMeta is not empty", "is not empty", { pick: ["ServiceID"] }),
    f(S, "env in ServiceMeta", "the in operator matches the keys of a map", {
      pick: ["ServiceID"],
    }),
    f(S, "ServicePort == 81", "a number", { pick: ["ServiceID"] }),
    f(S, "ServicePort != 81 and NodeMeta.zone == x", "and", { pick: ["ServiceID"] }),
    f(S, "ServicePort == 80 or ServicePort == 82", "or", { pick: ["ServiceID"] }),
    f(S, "not (ServicePort == 80 or ServicePort == 82)", "negation with parentheses", {
      pick: ["ServiceID"],
    }),
    f(S, "ServiceEnableTagOverride == true", "a boolean", { pick: ["ServiceID"] }),
    f(S, 'Address matches "^10\\\\.2\\\\.2\\\\.[12]$"', "matches", { pick: ["ServiceID"] }),
    f(S, 'Node not matches ".*-a$"', "not matches", { pick: ["ServiceID"] }),
    f(S, '"web" in ServiceName', "the in operator matches a substring", { pick: ["ServiceID"] }),
    f(S, "ServiceName == nothing", "no match: an empty list"),
    f(N, 'Meta.mark == "${p}" and Meta.rack == 1', "nodes", { pick: ["Node"] }),
    f("/v1/catalog/node/${p}-a", "Port == 80", "filters a node's services, returned as a map"),
    f("/v1/catalog/node/${p}-a", "Port == 81", "no service matches"),
    f(
      "/v1/catalog/node-services/${p}-a",
      'Service == "${p}-web"',
      "filters a node's services, returned as a list",
    ),
    f("/v1/catalog/services", "ServicePort == 80", "the services endpoint ignores the filter", {
      mine: true,
      unordered: "deep",
    }),
    f(S, "Bogus == 1", "an unknown selector"),
    f(S, "ServiceMeta == prod", "maps do not support =="),
    f(S, "ServiceTags == v1", "lists do not support =="),
    f(S, "ServicePort matches 8", "numbers do not support the matches operator"),
    f(S, "ServicePort == abc", "a non-numeric value for a numeric field"),
    f(S, "ServicePort is empty"),
    f(S, 'Address matches "("', "a bad regular expression", {
      replace: [[/(error parsing regexp).*/s, "$1<detail>"]],
    }),
    f(S, "ServicePort ==", "a syntax error", {
      replace: [
        [
          /(Failed to create boolean expression evaluator: |Failed to parse filter: ).*/s,
          "$1<detail>",
        ],
      ],
    }),
    f(S, "(ServicePort == 80", "a missing closing parenthesis", {
      replace: [
        [
          /(Failed to create boolean expression evaluator: |Failed to parse filter: ).*/s,
          "$1<detail>",
        ],
      ],
    }),
    f(S, " ", "blank", {
      replace: [
        [
          /(Failed to create boolean expression evaluator: |Failed to parse filter: ).*/s,
          "$1<detail>",
        ],
      ],
    }),
    f(S, "", "an empty expression disables filtering", { pick: ["ServiceID"] }),
    f(N, "ServicePort == 80", "a selector of another endpoint"),
  ],
};
