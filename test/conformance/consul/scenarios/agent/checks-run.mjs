// The agent runs these checks itself, so each step polls until the check has the expected status.
const reg = (body, note) => ({ do: "PUT /v1/agent/check/register", body, note });
const is = (id, status, note, more = {}) => ({
  do: "GET /v1/agent/checks",
  mine: id,
  q: { filter: `CheckID == "\${p}-${id}"` },
  note,
  within: 9000,
  until: (r, v) => {
    const c = r.json[`${v.p}-${id}`];
    return c && c.Status === status && (more.out === undefined || c.Output.includes(more.out));
  },
  ...more,
});
const gone = [[/(dial tcp|Get ).*/s, "<network error>"]];
export default {
  title: "Agent: HTTP and TCP checks",
  cleanup: ["http", "http404", "refused", "tcp", "tcpbad", "post", "thr"].map(
    (s) => `PUT /v1/agent/check/deregister/\${p}-${s}`,
  ),
  steps: [
    reg({
      ID: "${p}-http",
      Name: "h",
      HTTP: "http://${http}/v1/status/leader",
      Interval: "1s",
      Timeout: "1s",
    }),
    is("http", "passing", "HTTP: 2xx is passing; the output contains the status and body", {
      out: "OK",
    }),
    reg({ ID: "${p}-http404", Name: "h4", HTTP: "http://${http}/v1/kv/${p}/none", Interval: "1s" }),
    is("http404", "critical", "HTTP: 404 is critical", { out: "404" }),
    reg({
      ID: "${p}-post",
      Name: "hp",
      HTTP: "http://${http}/v1/kv/${p}/by-check",
      Method: "PUT",
      Body: "written by a check",
      Header: { "X-Kit": ["1"] },
      Interval: "1s",
    }),
    is("post", "passing", "method and body", { out: "OK" }),
    { do: "GET /v1/kv/${p}/by-check?raw", until: (r) => r.status === 200 },
    reg({
      ID: "${p}-refused",
      Name: "hr",
      HTTP: "http://${addr}:9/",
      Interval: "1s",
      Timeout: "500ms",
    }),
    is("refused", "critical", "HTTP: connection refused", { out: "refused", replace: gone }),
    reg({ ID: "${p}-tcp", Name: "t", TCP: "${http}", Interval: "1s" }),
    is("tcp", "passing", "TCP", { out: "Success" }),
    reg({ ID: "${p}-tcpbad", Name: "tb", TCP: "${addr}:9", Interval: "1s" }),
    is("tcpbad", "critical", "TCP: connection refused", { out: "refused", replace: gone }),
    reg(
      {
        ID: "${p}-thr",
        Name: "th",
        TCP: "${addr}:9",
        Interval: "1s",
        Status: "passing",
        FailuresBeforeCritical: 2,
      },
      "becomes critical only after more than two failures",
    ),
    is("thr", "critical", "critical after the failure threshold is exceeded", {
      out: "refused",
      replace: gone,
      time: [0, 9000],
    }),
    {
      do: "GET /v1/health/node/${node}",
      mine: true,
      pick: ["CheckID", "Name", "Type", "ServiceID"],
      idx: "any",
      note: "the catalog reports the check types",
      until: (r, v) => r.json.filter((c) => c.CheckID.startsWith(v.p)).length >= 7,
    },
  ],
};
