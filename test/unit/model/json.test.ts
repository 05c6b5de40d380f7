import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { parseJson } from "../../../src/lib/util/encoding/json-parse.ts";
import {
  type CatalogNode,
  type Check,
  decodeAutopilotConfig,
  decodeDeregistration,
  decodePreparedQuery,
  decodeRegistration,
  decodeSessionBody,
  decodeTxn,
  JsonDecodeError,
  type KvEntry,
  type ServiceInstance,
  writeChecks,
  writeInstancesWithChecks,
  writeJsonList,
  writeKvEntry,
  writeNodeServiceList,
  writeNodeServices,
  writeServiceNodes,
  writeSession,
  writeTxnResult,
} from "../../../src/model/index.ts";
import { sampleCheck, sampleService } from "../../support/samples.ts";

const entry: KvEntry = {
  key: utf8ToByteString("a<b>é"),
  value: utf8ToByteString("hello"),
  flags: 18446744073709551615n,
  lockIndex: 1,
  session: "d9e0f1a2-1111-2222-3333-444455556666",
  createIndex: 7,
  modifyIndex: 9,
};
const node: CatalogNode = {
  id: "",
  node: "n",
  address: "10.0.0.1",
  datacenter: "dc1",
  taggedAddresses: undefined,
  meta: { b: "2", a: "1" },
  createIndex: 1,
  modifyIndex: 2,
};
const service: ServiceInstance = {
  ...sampleService("w1", { node: "n", service: "web" }),
  createIndex: 3,
  modifyIndex: 4,
};
const check: Check = { ...sampleCheck("c", { node: "n" }), createIndex: 5, modifyIndex: 6 };
const body = (value: unknown) => parseJson(JSON.stringify(value));

describe("response encoding (Consul 1.8.7)", () => {
  it("encodes a key's 64-bit flags exactly, and includes the session only if the key is locked", () => {
    assert.equal(
      writeKvEntry(entry),
      String.raw`{"LockIndex":1,"Key":"a\u003cb\u003eé","Flags":18446744073709551615,"Value":"aGVsbG8=","Session":"d9e0f1a2-1111-2222-3333-444455556666","CreateIndex":7,"ModifyIndex":9}`,
    );
    assert.equal(
      writeKvEntry({
        ...entry,
        key: utf8ToByteString("k"),
        value: utf8ToByteString(""),
        flags: 0n,
        session: "",
      }),
      '{"LockIndex":1,"Key":"k","Flags":0,"Value":null,"CreateIndex":7,"ModifyIndex":9}',
    );
  });

  it("encodes missing values as null, [] or {} depending on the endpoint", () => {
    const inCatalog = JSON.parse(writeServiceNodes([{ node, service }]));
    assert.deepEqual(
      [inCatalog[0].ServiceTags, inCatalog[0].ServiceMeta, inCatalog[0].TaggedAddresses],
      [[], {}, null],
    );
    const inHealth = JSON.parse(writeInstancesWithChecks([{ node, service, checks: [check] }]));
    assert.deepEqual(
      [inHealth[0].Service.Tags, inHealth[0].Service.Meta, inHealth[0].Checks[0].ServiceTags],
      [[], null, []],
    );
    const inTxn = JSON.parse(
      writeJsonList(
        [
          { kind: "service", service },
          { kind: "check", check },
        ],
        writeTxnResult,
      ),
    );
    assert.deepEqual([inTxn[0].Service.Tags, inTxn[1].Check.ServiceTags], [null, null]);
  });

  it("encodes a nonexistent node as null, or as an object with null fields, depending on the endpoint", () => {
    assert.equal(writeNodeServices(undefined), "null");
    assert.equal(writeNodeServiceList(undefined, false), '{"Node":null,"Services":null}');
    assert.match(writeNodeServices({ node, services: [] }), /"Services":\{\}\}$/);
    assert.match(writeNodeServiceList({ node, services: [] }, false), /"Services":null\}$/);
  });

  it("encodes maps with sorted keys", () =>
    assert.match(writeNodeServices({ node, services: [] }), /"Meta":\{"a":"1","b":"2"\}/));

  it("includes a session's legacy Checks list only if it was set", () => {
    const session = {
      id: "s",
      name: "",
      node: "n",
      lockDelayNs: 15_000_000_000,
      behavior: "release",
      ttl: "",
      nodeChecks: ["serfHealth"],
      serviceChecks: undefined,
      createIndex: 1,
      modifyIndex: 1,
    } as const;
    assert.equal(
      writeSession(session),
      '{"ID":"s","Name":"","Node":"n","LockDelay":15000000000,"Behavior":"release","TTL":"","NodeChecks":["serfHealth"],"ServiceChecks":null,"CreateIndex":1,"ModifyIndex":1}',
    );
    assert.match(
      writeSession({ ...session, checks: ["up"] }),
      /"ServiceChecks":null,"Checks":\["up"\],"CreateIndex"/,
    );
  });
});

describe("decodeRegistration", () => {
  it("matches field names case-insensitively", () => {
    const { registration } = decodeRegistration(body({ node: "n", ADDRESS: "10.0.0.1" }));
    assert.equal(registration.node.node, "n");
    assert.equal(registration.node.address, "10.0.0.1");
  });

  it("defaults missing weights to 1 and keeps partially specified ones", () => {
    const weights = (input: unknown) =>
      decodeRegistration(body({ Node: "n", Service: { Service: "w", Weights: input } }))
        .registration.service?.weights;
    assert.deepEqual(weights(undefined), { passing: 1, warning: 1 });
    assert.deepEqual(weights({}), { passing: 1, warning: 1 });
    assert.deepEqual(weights({ Passing: 5 }), { passing: 5, warning: 0 });
  });

  it("normalizes a check definition to Consul's format, with durations as strings", () => {
    const input = {
      TCP: "l:1",
      Timeout: "2s",
      Interval: 10_000_000_000,
      Bogus: 1,
      TTL: "3s",
      DeregisterCriticalServiceAfter: "30m",
    };
    const { registration } = decodeRegistration(
      body({ Node: "n", Check: { Name: "c", Definition: input } }),
    );
    const printed = writeChecks(
      registration.checks.map((one) => ({ ...one, createIndex: 1, modifyIndex: 1 })),
    );
    assert.match(
      printed,
      /"Definition":\{"Interval":"10s","Timeout":"2s","DeregisterCriticalServiceAfter":"30m0s","TCP":"l:1","TTL":3000000000\}/,
    );
  });

  it("infers a missing check type from the definition", () => {
    const type = (Definition: object) =>
      decodeRegistration(body({ Node: "n", Check: { Name: "c", Definition } })).registration
        .checks[0]?.type;
    assert.equal(type({ TCP: "x", Interval: "10s" }), "tcp");
    assert.equal(type({ TCP: "x" }), "");
    assert.equal(type({ HTTP: "h", TCP: "t", TTL: "3s", Interval: "1s" }), "http");
    assert.equal(type({ AliasNode: "x" }), "alias");
    assert.equal(type({ ScriptArgs: ["x"], DockerContainerID: "d", Interval: "10s" }), "docker");
    assert.equal(type({ ScriptArgs: ["x"] }), "script");
  });

  it("normalizes proxy settings, including legacy field names", () => {
    const input = {
      destination_service_name: "db",
      Config: { b: 1, a: { d: 1, c: 2 } },
      Upstreams: [{ DestinationName: "z", LocalBindPort: 1 }],
    };
    const service = decodeRegistration(body({ Node: "n", Service: { Service: "p", Proxy: input } }))
      .registration.service;
    assert.equal(
      JSON.stringify(service?.proxy),
      '{"DestinationServiceName":"db","Config":{"a":{"c":2,"d":1},"b":1},"Upstreams":[{"DestinationType":"","DestinationName":"z","Datacenter":"","LocalBindPort":1,"Config":null,"MeshGateway":{}}],"MeshGateway":{},"Expose":{}}',
    );
  });

  const invalidCases: readonly (readonly [unknown, string])[] = [
    [{ Node: "n", Bogus: 1 }, 'json: unknown field "Bogus"'],
    [{ Node: "n", Service: { Service: "w", Socket: "x" } }, 'json: unknown field "Socket"'],
    [
      { Node: 5 },
      "json: cannot unmarshal number into Go struct field RegisterRequest.Node of type string",
    ],
    [
      { NodeMeta: { a: 1 } },
      "json: cannot unmarshal number into Go struct field RegisterRequest.NodeMeta of type string",
    ],
    [
      { Service: { Port: "x" } },
      "json: cannot unmarshal string into Go struct field NodeService.Service.Port of type int",
    ],
    [
      { Service: { Port: 1.5 } },
      "json: cannot unmarshal number 1.5 into Go struct field NodeService.Service.Port of type int",
    ],
    [{ Check: { Definition: { Interval: "x" } } }, 'time: invalid duration "x"'],
    [[], "json: cannot unmarshal array into Go value of type structs.RegisterRequest"],
  ];
  for (const [input, message] of invalidCases) {
    it(`rejects ${JSON.stringify(input)} with Go's error message`, () =>
      assert.throws(() => decodeRegistration(body(input)), { name: "JsonDecodeError", message }));
  }

  it("treats a null body as empty", () => assert.equal(decodeDeregistration(null).node, ""));
});

describe("decodeTxn", () => {
  it("distinguishes read-only transactions from writes", () => {
    assert.equal(
      decodeTxn(body([{ KV: { Verb: "get", Key: "k" } }, { Node: { Verb: "get" } }]), "dc1").writes,
      false,
    );
    assert.equal(decodeTxn(body([{ KV: { Verb: "nope", Key: "k" } }]), "dc1").writes, false);
    assert.equal(decodeTxn(body([{ KV: { Verb: "set", Key: "k" } }]), "dc1").writes, true);
    assert.equal(decodeTxn(body([{ Check: { Verb: "nope" } }]), "dc1").writes, true);
  });

  it("decodes an unknown verb as a failing operation at the same position", () => {
    const { ops } = decodeTxn(
      body([{ KV: { Verb: "SET", Key: "k" } }, { KV: { Verb: "get", Key: "k" } }]),
      "dc1",
    );
    assert.deepEqual(ops, [
      { kind: "refused", what: 'unknown KV verb "SET"' },
      { kind: "kv", op: { verb: "get", key: "k" } },
    ]);
  });

  it("skips empty operations but counts them", () => {
    const { ops, requestedCount: input } = decodeTxn(body([{}, { KV: null }]), "dc1");
    assert.deepEqual([ops.length, input], [0, 2]);
  });

  it("decodes full-precision flags and base64 values", () => {
    const { ops } = decodeTxn(
      parseJson('[{"kv":{"verb":"set","key":"k","value":"aGk=","flags":18446744073709551615}}]'),
      "dc1",
    );
    assert.deepEqual(ops, [
      {
        kind: "kv",
        op: { verb: "set", key: "k", value: Buffer.from("hi"), flags: 18446744073709551615n },
      },
    ]);
  });

  const invalidCases: readonly (readonly [string, RegExp])[] = [
    ["{}", /^json: cannot unmarshal object into Go value of type api\.TxnOps$/],
    ['[{"KV":{"Verb":"set","Key":"k","Value":"***"}}]', /^illegal base64 data at input byte 0$/],
    [
      '[{"KV":{"Verb":"set","Key":"k","Flags":-1}}]',
      /^json: cannot unmarshal number -1 into Go struct field KVTxnOp\.KV\.Flags of type uint64$/,
    ],
    [
      '[{"KV":{"Verb":"set","Key":"k","Flags":18446744073709551616}}]',
      /number 18446744073709551616 into/,
    ],
    ['[{"Session":{}}]', /^json: unknown field "Session"$/],
  ];
  for (const [text, message] of invalidCases)
    it(`rejects ${text}`, () =>
      assert.throws(() => decodeTxn(parseJson(text), "dc1"), { message }));
});

describe("decodeSessionBody", () => {
  const delays: readonly (readonly [unknown, number | undefined])[] = [
    ["0s", 0],
    ["60s", 60_000_000_000],
    [20, 20_000_000_000],
    [999, 999_000_000_000],
    [1000, 1000],
    [20_000_000_000, 20_000_000_000],
    [true, 0],
    [null, undefined],
  ];
  for (const [input, nanoseconds] of delays) {
    it(`decodes a LockDelay of ${JSON.stringify(input)} as ${nanoseconds} ns`, () =>
      assert.equal(decodeSessionBody(body({ LockDelay: input })).lockDelayNs, nanoseconds));
  }

  it("uses the default serfHealth check when the first element of NodeChecks is null", () => {
    assert.deepEqual(decodeSessionBody(body({ NodeChecks: [null, "c"] })).nodeChecks, [
      "serfHealth",
      "c",
    ]);
    assert.deepEqual(decodeSessionBody(body({ NodeChecks: null })).nodeChecks, []);
  });

  it("ignores unknown fields", () =>
    assert.equal(decodeSessionBody(body({ Bogus: 1, name: "x" })).name, "x"));

  it("rejects a numeric TTL and an array body", () => {
    assert.throws(() => decodeSessionBody(body({ TTL: 30 })), JsonDecodeError);
    assert.throws(() => decodeSessionBody(body([])), JsonDecodeError);
  });
});

describe("other request bodies", () => {
  it("decodes autopilot durations from strings or nanoseconds", () => {
    const config = decodeAutopilotConfig(
      body({ LastContactThreshold: "300ms", ServerStabilizationTime: 5_000_000_000 }),
    );
    assert.deepEqual(
      [config.lastContactThresholdMs, config.serverStabilizationTimeMs, config.maxTrailingLogs],
      [300, 5_000, 0],
    );
  });

  it("rejects nested unknown fields in a prepared query", () => {
    assert.throws(
      () =>
        decodePreparedQuery(body({ Name: "q", Service: { Service: "x", Failover: { Bogus: 1 } } })),
      { message: 'json: unknown field "Bogus"' },
    );
  });
});
