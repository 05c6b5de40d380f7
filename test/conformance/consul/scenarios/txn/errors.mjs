const kv = (Verb, Key, more = {}) => ({ KV: { Verb, Key: `\${p}/${Key}`, ...more } });
const detail = [[/(Failed to parse body: ).*/s, "$1<detail>"]];
export default {
  title: "Txn: bad requests",
  steps: [
    { do: "GET /v1/txn" },
    { do: "POST /v1/txn", body: [] },
    { do: "DELETE /v1/txn" },
    { do: "PUT /v1/txn", note: "no body" },
    { do: "PUT /v1/txn", body: "not json", replace: detail },
    {
      do: "PUT /v1/txn",
      body: '{"KV":{}}',
      replace: detail,
      note: "an object instead of an array",
    },
    { do: "PUT /v1/txn", body: [{}], note: "an operation without a type" },
    { do: "PUT /v1/txn", body: [{ KV: { Verb: "nope", Key: "${p}/a" } }] },
    { do: "PUT /v1/txn", body: [{ KV: { Key: "${p}/a", Value: "eA==" } }], note: "no verb" },
    { do: "PUT /v1/txn", body: [{ KV: { Verb: "set", Value: "eA==" } }], note: "no key" },
    {
      do: "PUT /v1/txn",
      body: [{ KV: { Verb: "set", Key: "${p}/a", Value: "***" } }],
      replace: detail,
      note: "not base64",
    },
    {
      do: "PUT /v1/txn",
      body: [{ KV: { Verb: "set", Key: "${p}/a", Value: "eA==", Flags: -1 } }],
      replace: detail,
    },
    {
      do: "PUT /v1/txn",
      body: [{ KV: { Verb: "SET", Key: "${p}/a", Value: "eA==" } }],
      note: "verbs are lower case",
    },
    {
      do: "PUT /v1/txn",
      body: [{ kv: { verb: "set", key: "${p}/lower", value: "eA==" } }],
      note: "field names are case-insensitive",
    },
    {
      do: "PUT /v1/txn",
      body: [{ KV: { Verb: "set", Key: "${p}/extra", Value: "eA==", Bogus: 1 } }],
      note: "unknown fields",
    },
    { do: "PUT /v1/txn", body: [{ KV: { Verb: "set", Key: "${p}/nullval", Value: null } }] },
    {
      do: "PUT /v1/txn",
      body: [
        { KV: { Verb: "set", Key: "${p}/empty" } },
        { KV: { Verb: "get", Key: "${p}/empty" } },
      ],
      note: "no Value",
    },
    {
      do: "PUT /v1/txn",
      body: [{ KV: { Verb: "set", Key: "${p}/bigflags", Value: "eA==", Flags: 9007199254740991 } }],
    },
    {
      do: "PUT /v1/txn",
      body: '[{"KV":{"Verb":"set","Key":"${p}/maxflags","Value":"eA==","Flags":18446744073709551615}}]',
    },
    {
      do: "PUT /v1/txn",
      body: [kv("set", "big", { Value: Buffer.alloc(524288, "a").toString("base64") })],
      note: "a 512 KiB value, which makes the request body exceed the size limit",
    },
    {
      do: "PUT /v1/txn",
      body: [kv("set", "big", { Value: Buffer.alloc(390000, "a").toString("base64") })],
      note: "a body just under 512 KiB",
    },
    {
      do: "PUT /v1/txn",
      body: [
        kv("set", "x", { Value: "eA==" }),
        { Node: { Verb: "nope", Node: { Node: "${p}-n" } } },
      ],
    },
    {
      do: "PUT /v1/txn",
      body: [{ Service: { Verb: "set", Node: "${p}-absent", Service: { Service: "${p}-s" } } }],
      note: "a service on an unknown node",
    },
    {
      do: "PUT /v1/txn",
      body: [
        {
          Check: {
            Verb: "set",
            Check: { Node: "${p}-absent", CheckID: "c", Name: "c", Status: "passing" },
          },
        },
      ],
      note: "a check on an unknown node",
    },
    {
      do: "PUT /v1/txn",
      body: [
        { Session: { Verb: "delete", Session: { ID: "d9e0f1a2-1111-2222-3333-444455556666" } } },
      ],
    },
    { do: "GET /v1/kv/${p}/?keys" },
  ],
};
