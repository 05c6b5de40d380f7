import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import {
  type AgentApi,
  type HttpServer,
  startHttpServer,
} from "../../../../src/api/consul/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { AgentEvent } from "../../../../src/model/index.ts";
import { until } from "../../../support/until.ts";
import { EVENT, type Script, ScriptedBackend, TestLog, testOptions } from "./scripted-backend.ts";

const open: HttpServer[] = [];
after(async () => {
  for (const server of open) await server[Symbol.asyncDispose]();
});

async function start({
  script = {},
  agent = {},
}: {
  readonly script?: Script;
  readonly agent?: Partial<AgentApi>;
}) {
  const backend = new ScriptedBackend(script);
  const server = await startHttpServer({
    ...testOptions(backend, {}, new TestLog(), agent),
    listenAddresses: ["127.0.0.1:0"],
  });
  open.push(server);
  const request = async (method: string, path: string, body?: string) => {
    const response = await fetch(`http://${server.addresses[0]}${path}`, {
      method,
      ...(body === undefined ? {} : { body }),
    });
    return {
      status: response.status,
      index: response.headers.get("x-consul-index"),
      text: await response.text(),
    };
  };
  return { ask: request, backend };
}

describe("agent/join and agent/force-leave", () => {
  it("joins the LAN or WAN pool and reports failures", async () => {
    const calls: unknown[] = [];
    const { ask: request } = await start({
      agent: {
        join: async (addresses, options) => {
          calls.push([addresses, options]);
          const [address = ""] = addresses;
          if (address === "10.0.0.1:8301") return { joined: 1, errors: [] };
          return {
            joined: 0,
            errors: [{ address, message: "nobody there", resolved: address !== "x" }],
          };
        },
      },
    });
    assert.deepEqual(await request("PUT", "/v1/agent/join/10.0.0.1:8301"), {
      status: 200,
      index: null,
      text: "",
    });
    const refused = await request("PUT", "/v1/agent/join/x?wan=1");
    assert.deepEqual(
      [refused.status, refused.text],
      [500, "1 error occurred:\n\t* Failed to resolve x: nobody there\n\n"],
    );
    assert.equal(
      (await request("PUT", "/v1/agent/join/10.0.0.2")).text,
      "1 error occurred:\n\t* Failed to join 10.0.0.2: nobody there\n\n",
    );
    assert.deepEqual(calls, [
      [["10.0.0.1:8301"], { wan: false }],
      [["x"], { wan: true }],
      [["10.0.0.2"], { wan: false }],
    ]);
  });

  it("lists suspected members and the members that suspect them", async () => {
    const { ask: request } = await start({
      agent: {
        suspicions: ({ wan }) =>
          wan ? [] : [{ name: "n2", forMs: 1234.4, accusers: ["n1", "n3"] }],
      },
    });
    assert.deepEqual(JSON.parse((await request("GET", "/v1/agent/suspicions")).text), [
      { Node: "n2", ForMs: 1234, Accusers: ["n1", "n3"] },
    ]);
    assert.equal((await request("GET", "/v1/agent/suspicions?wan")).text, "[]");
  });

  it("forces a member to leave, with or without pruning", async () => {
    const calls: unknown[] = [];
    const { ask: request } = await start({
      agent: {
        forceLeave: async (name, options) => {
          calls.push([name, options]);
          if (name === "nobody") throw new KvorumError("not-found", "gone");
        },
      },
    });
    assert.equal((await request("PUT", "/v1/agent/force-leave/n1")).status, 200);
    assert.equal((await request("PUT", "/v1/agent/force-leave/n1?prune")).status, 200);
    assert.deepEqual(await request("PUT", "/v1/agent/force-leave/nobody"), {
      status: 500,
      index: null,
      text: "agent: No node found with name 'nobody'",
    });
    assert.deepEqual(calls.slice(0, 2), [
      ["n1", { prune: false }],
      ["n1", { prune: true }],
    ]);
  });
});

describe("event/fire and event/list", () => {
  it("passes the name, payload and filters to the agent", async () => {
    const { ask: request } = await start({});
    const { text } = await request(
      "PUT",
      "/v1/event/fire/deploy?node=n.*&service=web&tag=v1&dc=dc1",
      "v2",
    );
    assert.equal(
      text,
      `{"ID":"${EVENT.id}","Name":"deploy","Payload":"djI=","NodeFilter":"n.*","ServiceFilter":"web","TagFilter":"v1","Version":1,"LTime":0}`,
    );
    assert.deepEqual(await request("PUT", "/v1/event/fire/"), {
      status: 400,
      index: null,
      text: "Missing name",
    });
  });

  it("derives the index from the latest event ID, like Consul 1.8.7", async () => {
    const second: AgentEvent = {
      ...EVENT,
      id: "5a4fadba-4135-e26d-3ff8-6105cc487036",
      name: "x",
      payload: new Uint8Array(),
      ltime: 2n ** 63n,
    };
    const { ask: request } = await start({
      agent: { events: createFakeEvents(() => [EVENT, second]).events },
    });
    const { text, index } = await request("GET", "/v1/event/list");
    assert.equal(index, "7329552041653408347");
    assert.match(
      text,
      /^\[\{"ID":"15d.*"LTime":7\},\{"ID":"5a4.*"Payload":null,.*"LTime":9223372036854775808\}\]$/,
    );
    assert.match((await request("GET", "/v1/event/list?name=x")).text, /^\[\{"ID":"5a4[^{]*\}\]$/);
    assert.deepEqual(await request("GET", "/v1/event/list?name=none"), {
      status: 200,
      index: "1",
      text: "[]",
    });
    assert.equal((await request("GET", "/v1/event/list?index=x")).text, "Invalid index");
  });

  it("blocks until an event with the given name arrives or the wait elapses", async () => {
    let stored: readonly AgentEvent[] = [];
    const { events, wake } = createFakeEvents(() => stored);
    const { ask: request } = await start({ agent: { events } });
    assert.equal((await request("GET", "/v1/event/list?name=deploy&index=1&wait=50ms")).text, "[]");
    let responded = false;
    const waiting = request("GET", "/v1/event/list?name=deploy&index=1&wait=30s").finally(() => {
      responded = true;
    });
    await until("the request blocks", () => wake.size > 0);
    stored = [{ ...EVENT, name: "other" }];
    wakeAll(wake);
    await request("GET", "/v1/event/list");
    assert.equal(responded, false);
    stored = [...stored, EVENT];
    wakeAll(wake);
    assert.match((await waiting).text, /"Name":"deploy"/);
    assert.equal(wake.size, 0);
  });
});

describe("coordinate", () => {
  it("filters by segment and responds with 404 and no index if nothing matches", async () => {
    const { ask: request } = await start({});
    const one =
      '[{"Node":"n1","Segment":"","Coord":{"Vec":[0,0,0,0,0,0,0,0.5],"Error":1.5,"Adjustment":0,"Height":0.00001}}]';
    assert.deepEqual(await request("GET", "/v1/coordinate/nodes"), {
      status: 200,
      index: "42",
      text: one,
    });
    assert.equal((await request("GET", "/v1/coordinate/nodes?segment=x")).text, "[]");
    assert.equal((await request("GET", "/v1/coordinate/node/n1?segment=")).text, one);
    assert.deepEqual(await request("GET", "/v1/coordinate/node/n1?segment=x"), {
      status: 404,
      index: null,
      text: "",
    });
    assert.equal(
      (await request("GET", "/v1/coordinate/datacenters")).text,
      `[{"Datacenter":"dc1","AreaID":"wan","Coordinates":${one}}]`,
    );
  });

  it("accepts an update and rejects an invalid body", async () => {
    const { ask: request, backend } = await start({});
    const coord = { Vec: [1, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 1e-3 };
    assert.equal(
      (await request("PUT", "/v1/coordinate/update", JSON.stringify({ node: "n1", Coord: coord })))
        .status,
      200,
    );
    assert.deepEqual(backend.asked, [
      {
        method: "Coordinate.Update",
        request: {
          update: {
            node: "n1",
            segment: "",
            coord: { vec: coord.Vec, error: 1, adjustment: 0, height: 1e-3 },
          },
          options: { datacenter: "", token: "" },
        },
      },
    ]);
    for (const [body, complaint] of [
      ['{"Node":"n1"}', "Coord is missing"],
      [
        '{"Coord":{"Vec":["x"]}}',
        "json: cannot unmarshal string into Go struct field Coordinate.Coord.Vec of type float64",
      ],
      ['{"Foo":1}', 'json: unknown field "Foo"'],
    ])
      assert.deepEqual(await request("PUT", "/v1/coordinate/update", body), {
        status: 400,
        index: null,
        text: `Request decode failed: ${complaint}`,
      });
  });
});

describe("operator/keyring", () => {
  const response = {
    wan: false,
    datacenter: "dc1",
    segment: "",
    messages: {},
    keys: {},
    primaryKeys: {},
    nodes: 2,
    error: "",
  };

  it("lists keys per pool and returns an empty body for key changes", async () => {
    const { ask: request, backend } = await start({
      script: {
        "Operator.Keyring": () => [
          {
            ...response,
            wan: true,
            keys: { B: 1, A: 2 },
            primaryKeys: { A: 2 },
            messages: { n1: "cut" },
          },
        ],
      },
    });
    assert.equal(
      (await request("GET", "/v1/operator/keyring?local-only=true&relay-factor=3")).text,
      '[{"WAN":true,"Datacenter":"dc1","Segment":"","Messages":{"n1":"cut"},"Keys":{"A":2,"B":1},"PrimaryKeys":{"A":2},"NumNodes":2}]',
    );
    for (const method of ["POST", "PUT", "DELETE"])
      assert.deepEqual(await request(method, "/v1/operator/keyring", '{"Key":"AAAA"}'), {
        status: 200,
        index: null,
        text: "",
      });
    const calls = backend.asked.map(
      ({ request }) =>
        request as {
          readonly operation: string;
          readonly relayFactor: number;
          readonly localOnly: boolean;
        },
    );
    assert.deepEqual(
      calls.map(({ operation, relayFactor, localOnly }) => [operation, relayFactor, localOnly]),
      [
        ["list", 3, true],
        ["install", 0, false],
        ["use", 0, false],
        ["remove", 0, false],
      ],
    );
  });

  it("reports every failure", async () => {
    const failed = { ...response, error: "1/2 nodes reported failure", messages: { n2: "no" } };
    const { ask: request } = await start({
      script: { "Operator.Keyring": () => [{ ...failed, wan: true }, failed] },
    });
    assert.deepEqual(await request("GET", "/v1/operator/keyring"), {
      status: 500,
      index: null,
      text: "4 errors occurred:\n\t* WAN error: 1/2 nodes reported failure\n\t* n2: no\n\t* dc1 (LAN) error: 1/2 nodes reported failure\n\t* n2: no\n\n",
    });
  });

  const offsets: readonly (readonly [key: string, byte: number])[] = [
    ["YQ=", 3],
    ["YQ", 0],
    ["abcde", 4],
    ["YQ==x", 4],
    ["Y===", 1],
    ["YQ=x", 2],
    ["=", 0],
    ["YWJj=", 4],
    ["YQ==YQ==", 4],
    ["YWI==", 4],
    ["a!cd", 1],
  ];
  for (const [key, byte] of offsets)
    it(`reports the same invalid base64 offset as Consul 1.8.7 for "${key}"`, async () => {
      const { ask: request, backend } = await start({});
      const { text } = await request("POST", "/v1/operator/keyring", JSON.stringify({ Key: key }));
      const fault = `illegal base64 data at input byte ${byte}`;
      assert.equal(
        text,
        `2 errors occurred:\n\t* WAN error: ${fault}\n\t* dc1 (LAN) error: ${fault}\n\n`,
      );
      assert.deepEqual(backend.asked, []);
    });
});

/** Creates a fake event service backed by a list, and exposes its waiters. */
function createFakeEvents(recent: () => readonly AgentEvent[]): {
  readonly events: AgentApi["events"];
  readonly wake: Set<() => void>;
} {
  const wake = new Set<() => void>();
  const onNext = (run: () => void): Disposable => {
    wake.add(run);
    return { [Symbol.dispose]: () => void wake.delete(run) };
  };
  return { wake, events: { recent, onNext, fire: () => assert.fail("unexpected call to fire") } };
}

function wakeAll(wake: Set<() => void>): void {
  const woken = [...wake];
  wake.clear();
  for (const run of woken) run();
}
