export default {
  title: "HTTP: layout of JSON from an agent that is not in -dev mode",
  on: "server",
  setup: [
    { do: "PUT /v1/kv/${p}/a", body: "hello" },
    { do: "PUT /v1/kv/${p}/<b>&", body: "hello" },
  ],
  steps: [
    { do: "GET /v1/kv/${p}/a", format: true, note: "compact, no newline at the end" },
    {
      do: "GET /v1/kv/${p}/a?pretty",
      format: true,
      note: "indented by four, a newline at the end",
    },
    { do: "GET /v1/kv/${p}/a?pretty=0", format: true, note: "presence counts" },
    { do: "PUT /v1/kv/${p}/a?pretty", body: "x", format: true },
    { do: "GET /v1/status/leader", format: true },
    { do: "GET /v1/status/leader?pretty", format: true },
    { do: "GET /v1/agent/services?pretty", mine: true, format: true },
    { do: "GET /v1/catalog/datacenters?pretty", format: true },
    {
      do: "GET /v1/kv/${p}/?keys",
      bodyAs: "text",
      note: "keys are escaped in JSON the way Go does it",
    },
    { do: "GET /v1/kv/${p}/?keys", note: "and read the same" },
    { do: "GET /v1/kv/${p}/nope?pretty" },
    { do: "GET /v1/txn?pretty" },
  ],
};
