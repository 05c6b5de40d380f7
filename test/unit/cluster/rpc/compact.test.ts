import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, it } from "node:test";
import { CALL_FORMS } from "../../../../src/cluster/rpc/compact/calls.ts";
import { COMPACT_FORMS_VERSION } from "../../../../src/cluster/rpc/compact/form.ts";
import { packRaftMessage, unpackRaftMessage } from "../../../../src/cluster/rpc/compact/raft.ts";
import {
  packEntry,
  packTxnResponse,
  unpackTxnResponse,
} from "../../../../src/cluster/rpc/compact/rows.ts";
import { decodeHello, encodeHello } from "../../../../src/cluster/rpc/hello.ts";
import { ReplyWriter } from "../../../../src/cluster/rpc/replies.ts";
import { decodeRequest } from "../../../../src/cluster/rpc/requests.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { testNodeId } from "./helpers.ts";

/** Returns an object in which each field holds its own name, so that no two can be swapped. */
const named = (fields: string) => Object.fromEntries(fields.split(" ").map((name) => [name, name]));
const send = (value: unknown) => decodeMsgpack(encodeMsgpack(value)) as never;

const options = named(
  "datacenter token consistency maxStaleMs minIndex minAppliedIndex maxWaitMs filter acceptsPages floorEpoch tracking held",
);
const meta = named(
  "index dataIndex lastContactMs knownLeader filteredByAcls penultimateKey epoch isTracked",
);
const entry = named("key value flags lockIndex session createIndex modifyIndex");
const instance = {
  node: named("id node address datacenter taggedAddresses meta createIndex modifyIndex"),
  service: {
    ...named("node id kind service tags address taggedAddresses meta port ports socketPath"),
    ...named("weights enableTagOverride proxy connect createIndex modifyIndex"),
  },
  checks: [
    {
      ...named("node checkId name status notes output serviceId serviceName serviceTags type"),
      ...named("definition createIndex modifyIndex"),
    },
  ],
};
const writeId = { kind: "key", ...named("writer sequence epoch index isRepeat") };
const apply = {
  wantsIndex: true,
  options: { ...named("datacenter token acceptsPages message"), writeId },
};
const set = { verb: "set", ...named("key value flags expiresAfterMs") };
const cas = { verb: "cas", ...named("key value flags index") };
const reads = (...values: unknown[]) => values.map((value) => ({ value, meta }));
const BINARY = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const binaryEntry = { ...entry, value: BINARY.toString("latin1") };
const SAMPLES: Record<string, { requests: object[]; responses: unknown[] }> = {
  "KV.Get": {
    requests: [{ key: "k", options }],
    responses: reads(undefined, entry, binaryEntry, {
      ...entry,
      flags: 2n ** 64n - 1n,
      expiresAfterMs: 1,
    }),
  },
  "KV.List": {
    requests: [{ ...named("prefix range"), options }],
    responses: reads([], [entry, binaryEntry]),
  },
  "KV.Apply": {
    requests: [
      { ...apply, write: set },
      { ...apply, write: cas },
    ],
    responses: [],
  },
  "Health.ServiceNodes": {
    requests: [{ ...named("service connect tags nodeMeta near"), options }],
    responses: reads([instance]),
  },
  "Txn.Apply": {
    requests: [
      {
        ops: [{ kind: "kv", op: set }, { kind: "kv", op: cas }, named("kind verb node index")],
        options: apply.options,
      },
    ],
    responses: [
      {
        results: [{ kind: "kv", entry, withValue: true }, named("kind node")],
        errors: [],
        index: 7,
      },
      { results: [], errors: [named("opIndex what")] },
    ],
  },
};
const RAFT_MESSAGES = [
  { kind: "append-ok", ...named("term epoch match") },
  { kind: "commit", ...named("term epoch commit") },
  {
    kind: "append",
    ...named("term epoch prevIndex prevTerm commit"),
    entries: [
      { kind: "command", ...named("term index data") },
      { kind: "noop", ...named("term index") },
    ],
  },
] as never[];

describe("compact forms", () => {
  for (const { method, packRequest, unpackRequest, response } of CALL_FORMS) {
    it(`keep every field of ${method}`, () => {
      const { requests, responses } = SAMPLES[method] ?? assert.fail("no samples");
      for (const request of requests)
        assert.deepEqual(unpackRequest(send(packRequest(request))), request);
      for (const sample of responses)
        assert.deepEqual(response?.unpack(send(response.pack(sample))), sample);
    });

    it(`refuse a malformed request for ${method}`, () => {
      for (const fields of [[], [null, null, null], [[], [], [], [], [], []]])
        assert.throws(() => decodeRequest(method, unpackRequest(fields)), { code: "bad-request" });
    });
  }

  it("carry a long binary value as its bytes", () => {
    assert.ok(encodeMsgpack(packEntry(binaryEntry as never)).includes(BINARY));
  });

  it("do not return the values that a transaction has written", () => {
    const results = [{ kind: "kv", entry, withValue: false }];
    const response = unpackTxnResponse(send(packTxnResponse({ results, errors: [] } as never)));
    assert.deepEqual(response.results, [{ ...results[0], entry: { ...entry, value: "" } }]);
  });

  it("keep every field of Raft's messages", () => {
    for (const message of RAFT_MESSAGES)
      assert.deepEqual(unpackRaftMessage(send(packRaftMessage(message))), message);
  });

  it("change their layout only together with their version", () => {
    const calls = CALL_FORMS.map(({ method, packRequest, response }) => [
      SAMPLES[method]?.requests.map(packRequest),
      SAMPLES[method]?.responses.map((sample) => response?.pack(sample)),
    ]);
    const layout = encodeMsgpack([calls, RAFT_MESSAGES.map(packRaftMessage)]);
    const hash = createHash("sha256").update(layout).digest("hex").slice(0, 12);
    assert.deepEqual([COMPACT_FORMS_VERSION, hash], [5, "6ff8394ad049"]);
  });

  it("are used only with a peer that has the same ones", () => {
    const self = { id: testNodeId(1), name: "a", datacenter: "dc1", address: "" };
    const hello = decodeMsgpack(encodeHello({ ...self, purpose: "client" })) as object;
    const peers = [hello, { ...hello, forms: undefined }, { ...hello, forms: 1_000 }];
    assert.deepEqual(
      peers.map((peer) => decodeHello(encodeMsgpack(peer)).isCompact),
      [true, false, false],
    );
  });

  it("are not reused for another method's reply with the same result", () => {
    const [writer, missing] = [new ReplyWriter(), { value: undefined, meta }];
    writer.write(1, missing, CALL_FORMS[0]?.response);
    assert.deepEqual(decodeMsgpack(writer.write(2, missing)), [2, missing]);
  });
});
