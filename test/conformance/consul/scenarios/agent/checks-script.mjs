const reg = (body, note) => ({ do: "PUT /v1/agent/check/register", body, note });
const is = (id, status, note, more = {}) => ({
  do: "GET /v1/agent/checks",
  q: { filter: `CheckID == "\${p}-${id}"` },
  note,
  within: 9000,
  until: (r, v) => r.json[`${v.p}-${id}`].Status === status && r.json[`${v.p}-${id}`].Output !== "",
  ...more,
});
export default {
  title: "Agent: script checks",
  on: "script",
  cleanup: ["ok", "warn", "crit", "slow", "none", "big", "sa"]
    .map((s) => `PUT /v1/agent/check/deregister/\${p}-${s}`)
    .concat("PUT /v1/agent/service/deregister/${p}-svc"),
  steps: [
    reg({ ID: "${p}-ok", Name: "ok", Args: ["/bin/sh", "-c", "echo fine"], Interval: "1s" }),
    is("ok", "passing", "exit 0: passing, with stdout as the output"),
    reg({
      ID: "${p}-warn",
      Name: "warn",
      Args: ["/bin/sh", "-c", "echo so-so; exit 1"],
      Interval: "1s",
    }),
    is("warn", "warning", "exit 1: warning"),
    reg({
      ID: "${p}-crit",
      Name: "crit",
      Args: ["/bin/sh", "-c", "echo bad >&2; exit 2"],
      Interval: "1s",
    }),
    is("crit", "critical", "any other exit code: critical; the output includes stderr"),
    reg({
      ID: "${p}-slow",
      Name: "slow",
      Args: ["/bin/sh", "-c", "echo begun; sleep 20"],
      Interval: "1s",
      Timeout: "300ms",
    }),
    is("slow", "critical", "a timeout"),
    reg({ ID: "${p}-none", Name: "none", Args: ["/nonexistent/program"], Interval: "1s" }),
    is("none", "critical", "a nonexistent program"),
    reg({
      ID: "${p}-sa",
      Name: "sa",
      ScriptArgs: ["/bin/sh", "-c", "echo by ScriptArgs"],
      Interval: "1s",
    }),
    is("sa", "passing", "ScriptArgs is a legacy alias of Args"),
    reg({
      ID: "${p}-big",
      Name: "big",
      Args: ["/bin/sh", "-c", "yes 123456789 | head -c 8192"],
      Interval: "1s",
      OutputMaxSize: 100,
    }),
    is("big", "passing", "output is truncated to the last OutputMaxSize bytes"),
    {
      do: "PUT /v1/agent/service/register",
      body: {
        Name: "${p}-svc",
        Port: 1,
        Check: { Args: ["/bin/sh", "-c", "exit 1"], Interval: "1s" },
      },
    },
    {
      do: "GET /v1/health/checks/${p}-svc",
      until: (r) => r.json[0].Status === "warning",
      idx: "any",
      within: 9000,
      mask: ["CreateIndex", "ModifyIndex"],
    },
    {
      do: "GET /v1/health/node/${node}",
      q: { filter: 'CheckID == "${p}-crit"' },
      idx: "any",
      mask: ["CreateIndex", "ModifyIndex"],
      note: "an output-only change is synced to the catalog after a long delay",
    },
  ],
};
