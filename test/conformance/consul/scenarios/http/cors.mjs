export default {
  title: "HTTP: configured response_headers, disabled UI, blocked endpoints",
  config: {
    http_config: {
      response_headers: { "Access-Control-Allow-Origin": "*", "X-Kit-Extra": "yes" },
      block_endpoints: ["/v1/agent/metrics"],
    },
    ui: false,
  },
  setup: [{ do: "PUT /v1/kv/${p}/a", body: "hello" }],
  steps: [
    { do: "GET /v1/kv/${p}/a" },
    { do: "PUT /v1/kv/${p}/a", body: "x" },
    { do: "GET /v1/kv/${p}/nope", note: "the headers are also set on a 404" },
    { do: "POST /v1/kv/${p}/a", note: "on 405" },
    { do: "GET /v1/kv/${p}/a?index=x", note: "on 400" },
    { do: "OPTIONS /v1/kv/${p}/a" },
    { do: "GET /v1/nope", note: "an unknown path" },
    { do: "GET /" },
    { do: "GET /ui/" },
    { do: "GET /v1/agent/metrics", note: "a blocked path" },
    { do: "GET /v1/kv/${p}/a", headers: { Origin: "http://example.test" } },
  ],
};
