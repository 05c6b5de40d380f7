const rules = `
key "\${p}/exact" { policy = "write" }
key_prefix "\${p}/pre" { policy = "read" }
key_prefix "\${p}/pre/deny" { policy = "deny" }
key_prefix "\${p}/list" { policy = "list" }
service "\${p}-s" { policy = "write" }
service_prefix "\${p}-r" { policy = "read" }
node "\${p}-n" { policy = "write" }
session "" { policy = "read" }
session_prefix "\${p}" { policy = "write" }
event "\${p}-e" { policy = "write" }
event_prefix "\${p}-r" { policy = "read" }
query_prefix "\${p}-q" { policy = "write" }
agent_prefix "" { policy = "read" }
`;
const T = { token: "${t}" };
const kv = (verb, key, more = {}) => ({ KV: { Verb: verb, Key: `\${p}/${key}`, ...more } });
export default {
  title: "ACL: rule enforcement and permission errors",
  on: "acl",
  setup: [
    {
      do: "PUT /v1/acl/policy",
      body: { Name: "${p}-pol", Rules: rules },
      capture: { pol: "body.ID" },
    },
    {
      do: "PUT /v1/acl/token",
      body: { Description: "${p}", Policies: [{ ID: "${pol}" }] },
      capture: { t: "body.SecretID", a: "body.AccessorID" },
    },
    ...["exact", "pre/1", "pre/deny/1", "list/1", "other"].map((k) => ({
      do: `PUT /v1/kv/\${p}/${k}`,
      body: k,
    })),
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-n",
        Address: "10.9.0.1",
        Service: { ID: "s", Service: "${p}-s" },
        Check: { CheckID: "c", Name: "c", Status: "passing" },
      },
    },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-n", Address: "10.9.0.1", Service: { ID: "h", Service: "${p}-hidden" } },
    },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-m", Address: "10.9.0.2", Service: { ID: "s", Service: "${p}-s" } },
    },
  ],
  cleanup: [
    "DELETE /v1/acl/token/${a}",
    "DELETE /v1/acl/policy/${pol}",
    "PUT /v1/session/destroy/${sid}",
    "DELETE /v1/query/${q}",
    "PUT /v1/agent/service/deregister/${p}-s",
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-n" } },
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-m" } },
  ],
  steps: [
    { do: "GET /v1/kv/${p}/exact", ...T },
    { do: "PUT /v1/kv/${p}/exact", body: "x", ...T },
    { do: "GET /v1/kv/${p}/exact2", ...T, note: "an exact rule does not match as a prefix" },
    { do: "PUT /v1/kv/${p}/pre/1", body: "x", ...T, note: "read permission does not allow writes" },
    { do: "GET /v1/kv/${p}/pre/1", ...T },
    {
      do: "GET /v1/kv/${p}/pre/deny/1",
      ...T,
      note: "the longest matching prefix takes precedence",
    },
    { do: "DELETE /v1/kv/${p}/pre/1", ...T },
    { do: "DELETE /v1/kv/${p}/pre?recurse", ...T },
    { do: "GET /v1/kv/${p}/?recurse", ...T, note: "the list is filtered to readable keys" },
    { do: "GET /v1/kv/${p}/?keys", ...T },
    { do: "GET /v1/kv/${p}/list?recurse", ...T },
    { do: "GET /v1/kv/${p}/list?keys", ...T },
    { do: "GET /v1/kv/${p}/other", ...T },
    {
      do: "GET /v1/kv/${p}/absent",
      ...T,
      note: "a missing key without read permission is denied rather than reported as not found",
    },
    { do: "GET /v1/kv/${p}/pre/absent", ...T },
    { do: "PUT /v1/kv/${p}/other?cas=1", body: "x", ...T },
    { do: "PUT /v1/txn", body: [kv("get", "pre/1"), kv("set", "exact", { Value: "eA==" })], ...T },
    {
      do: "PUT /v1/txn",
      body: [kv("get", "pre/1"), kv("set", "pre/1", { Value: "eA==" }), kv("get", "other")],
      ...T,
      note: "409 reports the denied write but not the denied read",
    },
    {
      do: "PUT /v1/txn",
      body: [kv("get", "other")],
      ...T,
      note: "a denied read is omitted from the results",
    },
    {
      do: "PUT /v1/txn",
      body: [kv("get-tree", "")],
      ...T,
      note: "get-tree results are also filtered",
    },
    { do: "GET /v1/catalog/nodes", ...T, mine: true, idx: "any", pick: ["Node"] },
    { do: "GET /v1/catalog/services", ...T, mine: true, idx: "any" },
    {
      do: "GET /v1/catalog/service/${p}-s",
      ...T,
      idx: "any",
      pick: ["Node", "ServiceName"],
      note: "instances on nodes without read permission are omitted",
    },
    { do: "GET /v1/catalog/service/${p}-hidden", ...T, idx: "any" },
    {
      do: "GET /v1/catalog/node/${p}-n",
      ...T,
      idx: "any",
      omit: ["CreateIndex", "ModifyIndex"],
      note: "services without read permission are omitted",
    },
    { do: "GET /v1/catalog/node/${p}-m", ...T, idx: "any" },
    { do: "GET /v1/health/node/${p}-n", ...T, idx: "any", pick: ["CheckID"] },
    {
      do: "GET /v1/health/service/${p}-s",
      ...T,
      idx: "any",
      pick: ["Node"],
      omit: ["CreateIndex", "ModifyIndex"],
    },
    { do: "GET /v1/health/state/any", ...T, mine: true, idx: "any", pick: ["Node", "CheckID"] },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-n",
        Address: "10.9.0.1",
        Service: { ID: "s", Service: "${p}-s", Port: 9 },
      },
      ...T,
    },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-n", Address: "10.9.0.1", Service: { ID: "r", Service: "${p}-r" } },
      ...T,
    },
    { do: "PUT /v1/catalog/register", body: { Node: "${p}-m", Address: "10.9.0.7" }, ...T },
    {
      do: "PUT /v1/catalog/register",
      body: { Node: "${p}-n", Address: "10.9.0.1", Check: { Name: "x", Status: "passing" } },
      ...T,
    },
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-n", ServiceID: "h" }, ...T },
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-m" }, ...T },
    {
      do: "PUT /v1/session/create",
      body: { Node: "${p}-n", NodeChecks: [] },
      ...T,
      capture: { sid: "body.ID" },
    },
    { do: "PUT /v1/session/create", body: {}, ...T },
    { do: "GET /v1/session/info/${sid}", ...T, idx: "any" },
    { do: "GET /v1/session/list", ...T, mine: true, idx: "any", pick: ["Node"] },
    { do: "PUT /v1/session/renew/${sid}", ...T },
    { do: "PUT /v1/session/destroy/${sid}", ...T },
    { do: "PUT /v1/event/fire/${p}-e", ...T },
    { do: "PUT /v1/event/fire/${p}-r", ...T },
    {
      do: "GET /v1/event/list",
      ...T,
      mine: true,
      idx: "any",
      until: (r) => r.json.length === 1,
      mask: ["LTime"],
    },
    {
      do: "POST /v1/query",
      body: { Name: "${p}-q1", Service: { Service: "${p}-s" } },
      ...T,
      capture: { q: "body.ID" },
    },
    { do: "POST /v1/query", body: { Name: "${p}-z", Service: { Service: "${p}-s" } }, ...T },
    { do: "GET /v1/query/${q}", ...T },
    { do: "GET /v1/query", ...T, mine: true, idx: "any", pick: ["Name"] },
    { do: "GET /v1/query/${q}/execute", ...T, pick: ["Service", "Failovers"] },
    { do: "DELETE /v1/query/${q}", ...T },
    { do: "GET /v1/agent/self", ...T, pick: ["Config"] },
    { do: "PUT /v1/agent/maintenance?enable=true", ...T },
    { do: "PUT /v1/agent/reload", ...T },
    { do: "PUT /v1/agent/join/${addr}", ...T },
    { do: "PUT /v1/agent/force-leave/${p}", ...T },
    { do: "PUT /v1/agent/leave", ...T },
    { do: "GET /v1/agent/metrics", ...T, bodyAs: "ignore" },
    { do: "GET /v1/agent/host", ...T },
    { do: "PUT /v1/agent/token/default", body: { Token: "x" }, ...T },
    { do: "GET /v1/agent/services", ...T, mine: true },
    { do: "PUT /v1/agent/service/register", body: { Name: "${p}-s" }, ...T },
    { do: "PUT /v1/agent/service/register", body: { Name: "${p}-r" }, ...T },
    { do: "GET /v1/agent/service/${p}-s", ...T },
    { do: "PUT /v1/agent/service/deregister/${p}-s", ...T },
    { do: "PUT /v1/agent/check/register", body: { Name: "${p}-c", TTL: "10s" }, ...T },
    { do: "GET /v1/operator/raft/configuration", ...T },
    { do: "GET /v1/operator/autopilot/configuration", ...T },
    { do: "GET /v1/operator/autopilot/health", ...T },
    { do: "GET /v1/operator/keyring", ...T },
    { do: "GET /v1/snapshot", ...T },
    { do: "GET /v1/acl/tokens", ...T },
    { do: "GET /v1/acl/policies", ...T },
    { do: "PUT /v1/acl/policy", body: { Name: "${p}-no" }, ...T },
    { do: "GET /v1/coordinate/nodes", ...T, mine: true, idx: "any" },
    { do: "GET /v1/internal/ui/nodes", ...T, mine: true, idx: "any", pick: ["Node"] },
    { do: "GET /v1/status/peers", ...T },
  ],
};
