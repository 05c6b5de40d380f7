const txn = (note, ...ops) => ({ do: "PUT /v1/txn", body: ops, note });
const id = "aaaa1111-bbbb-2222-cccc-333344445555";
export default {
  title: "Txn: node, service and check operations",
  cleanup: [
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-n" } },
    { do: "PUT /v1/catalog/deregister", body: { Node: "${p}-m" } },
  ],
  steps: [
    txn("node set", {
      Node: {
        Verb: "set",
        Node: { Node: "${p}-n", Address: "10.0.0.1", ID: id, Meta: { k: "v" } },
      },
    }),
    { do: "GET /v1/catalog/node/${p}-n" },
    txn("node get by name", { Node: { Verb: "get", Node: { Node: "${p}-n" } } }),
    txn("node get by ID", { Node: { Verb: "get", Node: { ID: id } } }),
    txn("node get, unknown", { Node: { Verb: "get", Node: { Node: "${p}-nope" } } }),
    txn("node cas with index 0 on an existing node", {
      Node: { Verb: "cas", Node: { Node: "${p}-n", Address: "10.0.0.2", ID: id, ModifyIndex: 0 } },
    }),
    {
      do: "PUT /v1/txn",
      body: [{ Node: { Verb: "get", Node: { Node: "${p}-n" } } }],
      capture: { m: "body.Results[0].Node.ModifyIndex" },
    },
    txn("node cas with the right index", {
      Node: {
        Verb: "cas",
        Node: { Node: "${p}-n", Address: "10.0.0.2", ID: id, ModifyIndex: "${m}" },
      },
    }),
    txn("node cas with a stale index", {
      Node: {
        Verb: "cas",
        Node: { Node: "${p}-n", Address: "10.0.0.3", ID: id, ModifyIndex: "${m}" },
      },
    }),
    txn("service set", {
      Service: {
        Verb: "set",
        Node: "${p}-n",
        Service: { ID: "${p}-s1", Service: "${p}-s", Port: 80, Tags: ["a"] },
      },
    }),
    txn("service get", { Service: { Verb: "get", Node: "${p}-n", Service: { ID: "${p}-s1" } } }),
    txn("service get, unknown", {
      Service: { Verb: "get", Node: "${p}-n", Service: { ID: "nope" } },
    }),
    txn("service set without an ID", {
      Service: { Verb: "set", Node: "${p}-n", Service: { Service: "${p}-noid" } },
    }),
    {
      do: "PUT /v1/txn",
      body: [{ Service: { Verb: "get", Node: "${p}-n", Service: { ID: "${p}-s1" } } }],
      capture: { m: "body.Results[0].Service.ModifyIndex" },
    },
    txn("service cas", {
      Service: {
        Verb: "cas",
        Node: "${p}-n",
        Service: { ID: "${p}-s1", Service: "${p}-s", Port: 81, ModifyIndex: "${m}" },
      },
    }),
    txn("service cas, stale", {
      Service: {
        Verb: "cas",
        Node: "${p}-n",
        Service: { ID: "${p}-s1", Service: "${p}-s", Port: 82, ModifyIndex: "${m}" },
      },
    }),
    txn("check set for the node", {
      Check: {
        Verb: "set",
        Check: {
          Node: "${p}-n",
          CheckID: "c1",
          Name: "one",
          Status: "passing",
          Notes: "n",
          Output: "o",
        },
      },
    }),
    txn("check set for the service", {
      Check: {
        Verb: "set",
        Check: {
          Node: "${p}-n",
          CheckID: "c2",
          Name: "two",
          Status: "warning",
          ServiceID: "${p}-s1",
          Definition: { HTTP: "http://localhost:1", Interval: "10s" },
        },
      },
    }),
    txn("check get", { Check: { Verb: "get", Check: { Node: "${p}-n", CheckID: "c2" } } }),
    txn("check get, unknown", {
      Check: { Verb: "get", Check: { Node: "${p}-n", CheckID: "nope" } },
    }),
    txn("check set for an unknown service", {
      Check: {
        Verb: "set",
        Check: {
          Node: "${p}-n",
          CheckID: "c3",
          Name: "three",
          Status: "passing",
          ServiceID: "nope",
        },
      },
    }),
    txn("check set without a status", {
      Check: { Verb: "set", Check: { Node: "${p}-n", CheckID: "c4", Name: "four" } },
    }),
    { do: "GET /v1/health/node/${p}-n" },
    {
      do: "PUT /v1/txn",
      body: [{ Check: { Verb: "get", Check: { Node: "${p}-n", CheckID: "c1" } } }],
      capture: { m: "body.Results[0].Check.ModifyIndex" },
    },
    txn("check cas", {
      Check: {
        Verb: "cas",
        Check: {
          Node: "${p}-n",
          CheckID: "c1",
          Name: "one",
          Status: "critical",
          ModifyIndex: "${m}",
        },
      },
    }),
    txn("check cas, stale", {
      Check: {
        Verb: "cas",
        Check: {
          Node: "${p}-n",
          CheckID: "c1",
          Name: "one",
          Status: "passing",
          ModifyIndex: "${m}",
        },
      },
    }),
    txn("check delete-cas, stale", {
      Check: { Verb: "delete-cas", Check: { Node: "${p}-n", CheckID: "c1", ModifyIndex: 1 } },
    }),
    txn("check delete", { Check: { Verb: "delete", Check: { Node: "${p}-n", CheckID: "c1" } } }),
    txn("service delete with an ID only", {
      Service: { Verb: "delete", Node: "${p}-n", Service: { ID: "${p}-s1" } },
    }),
    txn("service delete-cas, stale", {
      Service: {
        Verb: "delete-cas",
        Node: "${p}-n",
        Service: { ID: "${p}-s1", Service: "${p}-s", ModifyIndex: 1 },
      },
    }),
    txn("service delete", {
      Service: { Verb: "delete", Node: "${p}-n", Service: { ID: "${p}-s1", Service: "${p}-s" } },
    }),
    txn("service delete, already deleted", {
      Service: { Verb: "delete", Node: "${p}-n", Service: { ID: "${p}-s1", Service: "${p}-s" } },
    }),
    { do: "GET /v1/health/node/${p}-n", note: "the service's checks were also removed" },
    txn(
      "node, service, check and key in one transaction",
      { Node: { Verb: "set", Node: { Node: "${p}-m", Address: "10.0.0.9" } } },
      { Service: { Verb: "set", Node: "${p}-m", Service: { ID: "web", Service: "${p}-web" } } },
      {
        Check: {
          Verb: "set",
          Check: { Node: "${p}-m", CheckID: "c", Name: "c", Status: "passing", ServiceID: "web" },
        },
      },
      { KV: { Verb: "set", Key: "${p}/k", Value: "eA==" } },
    ),
    { do: "GET /v1/health/service/${p}-web" },
    txn(
      "a failed KV operation rolls back the node write",
      { Node: { Verb: "set", Node: { Node: "${p}-never", Address: "10.0.0.8" } } },
      { KV: { Verb: "get", Key: "${p}/nope" } },
    ),
    { do: "GET /v1/catalog/node/${p}-never" },
    txn("node delete-cas, stale", {
      Node: { Verb: "delete-cas", Node: { Node: "${p}-n", ModifyIndex: 1 } },
    }),
    txn("node delete also removes its services and checks", {
      Node: { Verb: "delete", Node: { Node: "${p}-m" } },
    }),
    { do: "GET /v1/catalog/service/${p}-web" },
    txn("node delete, unknown", { Node: { Verb: "delete", Node: { Node: "${p}-m" } } }),
  ],
};
