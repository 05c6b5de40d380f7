export default {
  title: "KV: raw and binary values, content types",
  steps: [
    { do: "PUT /v1/kv/${p}/bin", body: { $hex: "00ff10807f0a0d22" } },
    { do: "GET /v1/kv/${p}/bin" },
    { do: "GET /v1/kv/${p}/bin?raw", note: "binary data is returned unchanged" },
    {
      do: "PUT /v1/kv/${p}/json",
      body: { a: 1, b: ["x"] },
      note: "a JSON body is stored as opaque bytes",
    },
    { do: "GET /v1/kv/${p}/json?raw", note: "the request's content type is not stored" },
    { do: "GET /v1/kv/${p}/json?raw=", note: "raw takes effect with an empty value" },
    {
      do: "GET /v1/kv/${p}/json?raw=false",
      note: "raw takes effect regardless of its value",
    },
    {
      do: "PUT /v1/kv/${p}/html",
      body: '<b>hi</b> & "q"',
      headers: { "Content-Type": "text/html" },
    },
    { do: "GET /v1/kv/${p}/html" },
    { do: "GET /v1/kv/${p}/html?raw" },
    { do: "PUT /v1/kv/${p}/utf8", body: "grüße ☃ 日本" },
    { do: "GET /v1/kv/${p}/utf8" },
    { do: "GET /v1/kv/${p}/utf8?raw" },
    { do: "GET /v1/kv/${p}/utf8?raw&recurse", note: "raw together with recurse" },
    { do: "GET /v1/kv/${p}/utf8?raw&keys", note: "keys takes precedence over raw" },
    {
      do: "PUT /v1/kv/${p}/form?flags=3",
      body: "a=1&b=2",
      headers: { "Content-Type": "application/x-www-form-urlencoded" },
    },
    { do: "GET /v1/kv/${p}/form", note: "a form-encoded body is stored without parsing" },
  ],
};
