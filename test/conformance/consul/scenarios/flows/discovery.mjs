const beat = (s, out) => ({
  do: "PUT /v1/agent/check/update/service:${p}-web-1",
  body: { Status: s, Output: out },
});
const watch = {
  do: "GET /v1/health/service/${p}-web?passing=1&index=${i}&wait=10s",
  pick: ["Service"],
  omit: ["CreateIndex", "ModifyIndex", "Weights", "Proxy", "Connect"],
  idx: "any",
  time: [100, 4000],
};
export default {
  title:
    "Flow: a client watches a service with a TTL check as it registers, passes, fails and deregisters",
  cleanup: ["PUT /v1/agent/service/deregister/${p}-web-1"],
  steps: [
    { do: "GET /v1/health/service/${p}-web?passing=1", idx: "any" },
    {
      do: "PUT /v1/agent/service/register",
      body: {
        ID: "${p}-web-1",
        Name: "${p}-web",
        Port: 8080,
        Tags: ["v1"],
        Check: { TTL: "30s", DeregisterCriticalServiceAfter: "1m" },
      },
    },
    {
      do: "GET /v1/health/service/${p}-web",
      idx: "any",
      until: (r) => r.json.length === 1 && r.json[0].Checks.length === 2,
      pick: ["Checks"],
      omit: ["CreateIndex", "ModifyIndex"],
      capture: { i: "header.x-consul-index" },
      note: "the instance is registered but not yet passing",
    },
    { bg: "w", ...watch, settle: 200 },
    beat("passing", "ok"),
    {
      await: "w",
      note: "the first heartbeat adds the instance to the passing list",
      capture: { i: "header.x-consul-index" },
    },
    { bg: "w", ...watch, settle: 200 },
    beat("critical", "out of disk"),
    {
      await: "w",
      note: "a critical update removes the instance from the passing list",
      capture: { i: "header.x-consul-index" },
    },
    { do: "GET /v1/health/checks/${p}-web", idx: "any", omit: ["CreateIndex", "ModifyIndex"] },
    beat("passing", "ok"),
    {
      do: "GET /v1/health/service/${p}-web?passing=1",
      idx: "any",
      until: (r) => r.json.length === 1,
      pick: ["Service"],
      omit: ["CreateIndex", "ModifyIndex"],
      capture: { i: "header.x-consul-index" },
    },
    { bg: "w", ...watch, settle: 200 },
    { do: "PUT /v1/agent/service/maintenance/${p}-web-1?enable=true&reason=upgrade" },
    { await: "w", note: "maintenance", capture: { i: "header.x-consul-index" } },
    { do: "PUT /v1/agent/service/maintenance/${p}-web-1?enable=false" },
    {
      do: "GET /v1/health/service/${p}-web?passing=1",
      idx: "any",
      until: (r) => r.json.length === 1,
      pick: ["Service"],
      omit: ["CreateIndex", "ModifyIndex"],
      capture: { i: "header.x-consul-index" },
    },
    { bg: "w", ...watch, settle: 200 },
    { do: "PUT /v1/agent/service/deregister/${p}-web-1" },
    { await: "w", note: "deregistration removes the instance" },
    { do: "GET /v1/catalog/service/${p}-web", idx: "any", until: (r) => r.json.length === 0 },
  ],
};
