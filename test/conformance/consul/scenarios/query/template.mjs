const nodes = {
  unordered: ["Nodes"],
  omit: [
    "CreateIndex",
    "ModifyIndex",
    "Meta",
    "TaggedAddresses",
    "Proxy",
    "Connect",
    "Weights",
    "Definition",
    "ID",
    "Output",
    "Notes",
    "ServiceTags",
    "Type",
  ],
};
const tpl = (Template, Service) => ({ Name: "${p}-", Template, Service });
export default {
  title: "Prepared queries: templates",
  setup: [
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-a",
        Address: "10.6.1.1",
        Service: { ID: "s1", Service: "${p}-web", Tags: ["eu"] },
      },
    },
    {
      do: "PUT /v1/catalog/register",
      body: {
        Node: "${p}-b",
        Address: "10.6.1.2",
        Service: { ID: "s1", Service: "${p}-web", Tags: ["us"] },
      },
    },
  ],
  cleanup: [
    "DELETE /v1/query/${q}",
    "DELETE /v1/query/${q2}",
    ...["a", "b"].map((n) => ({ do: "PUT /v1/catalog/deregister", body: { Node: `\${p}-${n}` } })),
  ],
  steps: [
    {
      do: "POST /v1/query",
      body: tpl({ Type: "name_prefix_match" }, { Service: "$${name.full}" }),
      capture: { q: "body.ID" },
    },
    { do: "GET /v1/query/${q}" },
    { do: "GET /v1/query/${p}-web/execute", ...nodes, note: "interpolates the full name" },
    { do: "GET /v1/query/${p}-web/explain" },
    {
      do: "GET /v1/query/${p}-nothing/execute",
      ...nodes,
      note: "the template matches, the service does not exist",
    },
    {
      do: "PUT /v1/query/${q}",
      body: tpl(
        { Type: "name_prefix_match", Regexp: "^(.*)-via-(.*?)$", RemoveEmptyTags: true },
        { Service: "$${match(1)}", Tags: ["$${match(2)}", ""] },
      ),
    },
    {
      do: "GET /v1/query/${p}-web-via-us/explain",
      note: "interpolates regular expression capture groups",
    },
    { do: "GET /v1/query/${p}-web-via-us/execute", ...nodes },
    { do: "GET /v1/query/${p}-web-via-/explain", note: "an empty capture group" },
    {
      do: "PUT /v1/query/${q}",
      body: tpl(
        { Type: "name_prefix_match" },
        { Service: "$${name.prefix}|$${name.suffix}|$${match(0)}|$${match(7)}" },
      ),
    },
    {
      do: "GET /v1/query/${p}-xyz/explain",
      note: "interpolates the prefix and suffix without a regular expression",
    },
    {
      do: "POST /v1/query",
      body: { Name: "${p}-web", Service: { Service: "static" } },
      capture: { q2: "body.ID" },
      note: "a static query takes precedence over a template",
    },
    { do: "GET /v1/query/${p}-web/explain" },
    {
      do: "POST /v1/query",
      body: { ...tpl({ Type: "bogus" }, { Service: "x" }), Name: "${p}-ty-" },
    },
    {
      do: "POST /v1/query",
      body: {
        ...tpl({ Type: "name_prefix_match", Regexp: "(" }, { Service: "x" }),
        Name: "${p}-rx-",
      },
      replace: [[/(error parsing regexp).*/s, "$1<detail>"]],
    },
    {
      do: "POST /v1/query",
      body: { ...tpl({ Type: "name_prefix_match" }, { Service: "$${bogus}" }), Name: "${p}-bo-" },
      loose: true,
    },
    {
      do: "POST /v1/query",
      body: tpl({ Type: "name_prefix_match" }, { Service: "x" }),
      note: "a duplicate template prefix",
    },
    { do: "DELETE /v1/query/${q}" },
    { do: "GET /v1/query/${p}-abc/execute" },
  ],
};
