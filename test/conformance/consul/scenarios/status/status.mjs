export default {
  title: "Status",
  steps: [
    { do: "GET /v1/status/leader" },
    { do: "GET /v1/status/peers" },
    { do: "GET /v1/status/leader?dc=dc1" },
    { do: "GET /v1/status/leader?dc=nowhere" },
    { do: "GET /v1/status/peers?dc=nowhere" },
    { do: "GET /v1/status/leader?stale", note: "the response has no query metadata headers" },
    { do: "PUT /v1/status/leader" },
    { do: "POST /v1/status/peers" },
    { do: "GET /v1/status/bogus" },
    { do: "GET /v1/status" },
    { do: "GET /v1/status/leader/", note: "a trailing slash makes it a different path" },
  ],
};
