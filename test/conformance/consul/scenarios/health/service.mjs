const reg = (n, id, checks, more = {}) => ({
  do: "PUT /v1/catalog/register",
  body: {
    Node: `\${p}-${n}`,
    Address: "10.3.0.1",
    NodeMeta: { rack: n },
    Service: { ID: id, Service: "${p}-web", Port: 80, Tags: [`t${n}`, "all"], ...more },
    Checks: checks,
  },
});
const chk = (id, sid, Status) => ({ CheckID: id, Name: id, ServiceID: sid, Status });
const G = (q, note, more = {}) => ({ do: `GET /v1/health/service/\${p}-web${q}`, note, ...more });
// Compares the set of instances, ignoring their order.
const brief = {
  unordered: true,
  pick: ["Node", "Service"],
  omit: [
    "Weights",
    "Meta",
    "Proxy",
    "Connect",
    "TaggedAddresses",
    "Datacenter",
    "EnableTagOverride",
    "Address",
    "Port",
    "ID",
    "CreateIndex",
    "ModifyIndex",
  ],
};
export default {
  title: "Health: instances of a service",
  setup: [
    reg("a", "w1", [chk("c1", "w1", "passing"), chk("node", "", "passing")]),
    reg("b", "w2", [chk("c2", "w2", "warning")]),
    reg("c", "w3", [chk("c3", "w3", "critical")]),
    reg("d", "w4", []),
  ],
  cleanup: ["-a", "-b", "-c", "-d"].map((n) => ({
    do: "PUT /v1/catalog/deregister",
    body: { Node: `\${p}${n}` },
  })),
  steps: [
    G("", "each entry includes the node, service and checks"),
    G(
      "?passing",
      "omits instances that are not passing; an instance without checks counts as passing",
      brief,
    ),
    G("?passing=1", undefined, brief),
    G("?passing=true", undefined, brief),
    G("?passing=false", "passing=false disables the filter", brief),
    G("?passing=0", undefined, brief),
    G("?passing=", "present but empty", brief),
    G("?passing=maybe", "not a boolean"),
    G("?tag=ta", undefined, brief),
    G("?tag=all&tag=tb", undefined, brief),
    G("?tag=all&passing", undefined, brief),
    G("?tag=nope", "nothing matches: an empty list"),
    G("?node-meta=rack:b", undefined, brief),
    G("?near=_agent", undefined, brief),
    G("?near=_agent&stale", undefined, brief),
    { ...G("", "filter by status of a check", brief), q: { filter: "Checks.Status == critical" } },
    {
      ...G("", "filter by node meta", brief),
      q: { filter: 'Node.Meta.rack == "c" or Service.Tags contains "td"' },
    },
    { ...G("", "maps do not support =="), q: { filter: "Node.Meta == x" } },
    {
      ...G("", "catalog selectors are not valid on this endpoint"),
      q: { filter: "ServicePort == 80" },
    },
    {
      ...G("?passing", "filter and passing together", brief),
      q: { filter: 'Service.Port == 80 and Node.Node matches "-d$"' },
    },
    { do: "GET /v1/health/service/${p}-none", idx: "any", note: "unknown service: an empty list" },
    { do: "GET /v1/health/service/", note: "no name" },
    { do: "PUT /v1/health/service/x" },
    { do: "GET /v1/health/service/x?dc=nowhere" },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.3.0.1",
        SkipNodeUpdate: true,
        Check: { CheckID: "node", Name: "node", Status: "critical" },
      },
      note: "a node check turns critical",
    },
    G("?passing", "a critical node check excludes all services on that node", brief),
    G("", "the response includes the node check", { capture: { i: "header.x-consul-index" } }),
    { bg: "q", ...G("?passing&index=${i}&wait=10s", undefined, { time: [150, 2500], ...brief }) },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.3.0.1",
        SkipNodeUpdate: true,
        Check: { CheckID: "node", Name: "node", Status: "passing" },
      },
    },
    {
      await: "q",
      note: "the instance is listed again after the node check passes",
      capture: { i: "header.x-consul-index" },
    },
    { bg: "q", ...G("?passing&index=${i}&wait=10s", undefined, { time: [150, 2500], ...brief }) },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-c",
        Address: "10.3.0.1",
        SkipNodeUpdate: true,
        Check: { ...chk("c3", "w3", "passing"), Output: "fine now" },
      },
    },
    { await: "q", note: "a service check turns passing", capture: { i: "header.x-consul-index" } },
    { bg: "q", ...G("?index=${i}&wait=900ms", undefined, { time: [890, 2000], ...brief }) },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-c",
        Address: "10.3.0.1",
        SkipNodeUpdate: true,
        Check: { ...chk("c3", "w3", "passing"), Output: "fine now" },
      },
      note: "the same check again",
    },
    { await: "q", note: "a no-op write does not wake the query" },
  ],
};
