export default {
  title: "HTTP: JSON formatting on an agent that is not in -dev mode",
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
      note: "four-space indentation and a trailing newline",
    },
    {
      do: "GET /v1/kv/${p}/a?pretty=0",
      format: true,
      note: "the parameter takes effect regardless of its value",
    },
    { do: "PUT /v1/kv/${p}/a?pretty", body: "x", format: true },
    { do: "GET /v1/status/leader", format: true },
    { do: "GET /v1/status/leader?pretty", format: true },
    { do: "GET /v1/agent/services?pretty", mine: true, format: true },
    { do: "GET /v1/catalog/datacenters?pretty", format: true },
    {
      do: "GET /v1/kv/${p}/?keys",
      bodyAs: "text",
      note: "JSON escaping of keys matches Go's",
    },
    { do: "GET /v1/kv/${p}/?keys", note: "escaped keys decode to their original values" },
    { do: "GET /v1/kv/${p}/nope?pretty" },
    { do: "GET /v1/txn?pretty" },
  ],
};
