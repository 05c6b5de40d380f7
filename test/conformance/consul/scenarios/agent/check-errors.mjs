const detail = [[/(Request decode failed: ).*/s, "$1<detail>"]];
const reg = (body, note, more = {}) => ({
  do: "PUT /v1/agent/check/register",
  body,
  note,
  ...more,
});
export default {
  title: "Agent: invalid check definitions",
  cleanup: ["a", "b", "c", "d", "e", "f", "x"].map(
    (s) => `PUT /v1/agent/check/deregister/\${p}-${s}`,
  ),
  steps: [
    { do: "GET /v1/agent/check/register" },
    { do: "DELETE /v1/agent/check/register" },
    { do: "PUT /v1/agent/checks" },
    { do: "PUT /v1/agent/check/register", note: "no body" },
    reg("nonsense", "not JSON", { replace: detail }),
    reg({}, "empty"),
    reg({ ID: "${p}-x" }, "no name"),
    reg({ Name: "${p}-x" }, "no type"),
    reg({ Name: "${p}-x", Interval: "10s" }, "an interval without a check type"),
    reg({ Name: "${p}-x", HTTP: "http://localhost:1" }, "no interval"),
    reg({ Name: "${p}-x", TCP: "localhost:1" }, "no interval"),
    reg({ Name: "${p}-x", HTTP: "http://localhost:1", Interval: "0s" }),
    reg({ Name: "${p}-x", HTTP: "http://localhost:1", Interval: "-1s" }),
    reg({ Name: "${p}-x", HTTP: "http://localhost:1", Interval: "soon" }, undefined, {
      replace: detail,
    }),
    reg({ Name: "${p}-x", TTL: "soon" }, undefined, { replace: detail }),
    reg({ Name: "${p}-x", TTL: "60s", Interval: "10s" }, "TTL and interval"),
    reg({ Name: "${p}-x", TTL: "60s", Status: "fine" }),
    reg({ Name: "${p}-x", TTL: "60s", ServiceID: "${p}-nope" }, "an unknown service"),
    reg({ Name: "${p}-x", Args: ["/bin/true"], Interval: "10s" }, "script checks are disabled"),
    reg(
      {
        Name: "${p}-x",
        DockerContainerID: "abc",
        Shell: "/bin/sh",
        Args: ["/bin/true"],
        Interval: "10s",
      },
      "Docker checks count as script checks",
    ),
    reg({ Name: "${p}-x", Script: "true", Interval: "10s" }, "the legacy Script field"),
    reg({ Name: "${p}-x", GRPC: "localhost:1" }, "no interval"),
    reg(
      { Name: "${p}-a", AliasService: "${p}-nope" },
      "an alias of an unknown service is accepted",
    ),
    reg({ Name: "${p}-x", TTL: "60s", OutputMaxSize: -1 }),
    reg({ Name: "${p}-x", TTL: "60s", DeregisterCriticalServiceAfter: "never" }, undefined, {
      replace: detail,
    }),
    reg(
      { Name: "${p}-b", HTTP: "http://localhost:1", TCP: "localhost:1", Interval: "10s" },
      "two check types in one definition",
    ),
    reg({ Name: "${p}-x", TTL: 60000000000 }, "a duration as a number"),
    reg({ Name: "${p}-x", TTL: "60s", SuccessBeforePassing: -1 }),
    reg({ CheckID: "${p}-f", Name: "by CheckID", TTL: "60s" }, "CheckID in place of ID"),
    reg({ id: "${p}-e", name: "lower", ttl: "60s", status: "passing" }, "lowercase field names"),
    reg(
      { ID: "${p}-d", Name: "snake", ttl: "60s", deregister_critical_service_after: "10m" },
      "snake_case",
    ),
    {
      do: "GET /v1/agent/checks",
      mine: true,
      mask: ["Output"],
      note: "lists the checks that were accepted",
    },
  ],
};
