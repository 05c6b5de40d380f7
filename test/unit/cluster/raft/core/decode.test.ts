import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Packr, Unpackr } from "msgpackr";
import {
  decodeConfiguration,
  decodeRaftMessage,
} from "../../../../../src/cluster/raft/core/decode.ts";
import {
  MAX_ENTRIES_PER_RECEIVED_MESSAGE,
  MAX_RECEIVED_CHUNK_BYTES,
  MAX_SERVERS,
} from "../../../../../src/cluster/raft/core/limits.ts";
import { BadRequestError } from "../../../../../src/lib/util/errors.ts";
import { server } from "./cluster.ts";

const config = { servers: [server("a")] };
const meta = { index: 5, term: 2, configuration: config, configurationIndex: 1 };
const append = {
  kind: "append",
  term: 3,
  prevIndex: 4,
  prevTerm: 2,
  commit: 4,
  entries: [
    { kind: "command", term: 2, index: 5, data: Buffer.from("x") },
    { kind: "noop", term: 3, index: 6 },
    { kind: "config", term: 3, index: 7, configuration: config },
  ],
};
const GOOD: readonly Readonly<Record<string, unknown>>[] = [
  append,
  { kind: "append-ok", term: 1, match: 4 },
  { kind: "append-reject", term: 1, prevIndex: 4, conflictIndex: 3, conflictTerm: 1 },
  { kind: "heartbeat", term: 1, commit: 0, sent: 7, read: 0, silentMs: 0 },
  { kind: "heartbeat-ok", term: 1, sent: 7, read: 0, leaseMs: 200 },
  { kind: "commit", term: 1, commit: 3 },
  { kind: "vote-request", term: 1, pre: true, force: false, lastIndex: 3, lastTerm: 1 },
  { kind: "vote-response", term: 1, pre: true, granted: false },
  { kind: "snapshot", term: 1, meta, sizeBytes: 10, offset: 4, data: Buffer.from("abc") },
  { kind: "snapshot-ack", term: 1, index: 5, offset: 3, failed: false },
  { kind: "timeout-now", term: 1, sent: 4 },
];

describe("decodeRaftMessage", () => {
  for (const message of GOOD) {
    it(`accepts ${String(message["kind"])} before and after a msgpack round trip`, () => {
      assert.equal(decodeRaftMessage(message), message);
      const wire: unknown = new Unpackr({}).unpack(new Packr({}).pack(message));
      assert.deepEqual(JSON.stringify(decodeRaftMessage(wire)), JSON.stringify(message));
    });

    for (const field of Object.keys(message)) {
      for (const wrong of [undefined, null, -1, 1.5, Number.NaN, 2 ** 60, "x", {}, [null]]) {
        it(`rejects ${String(message["kind"])} with ${field} ${JSON.stringify(wrong) ?? "missing"}`, () => {
          assert.throws(() => decodeRaftMessage({ ...message, [field]: wrong }), BadRequestError);
        });
      }
    }
  }

  for (const [what, raw] of [
    ["nothing", undefined],
    ["null", null],
    ["a number", 7],
    ["an unknown kind", { kind: "surprise", term: 1 }],
    ["entries with a gap", { ...append, entries: append.entries.slice(1) }],
    ["entries of a later term than the sender's", { ...append, term: 2 }],
    ["entries with decreasing terms", { ...append, prevTerm: 3 }],
    ["a command without data", { ...append, entries: [{ kind: "command", term: 3, index: 5 }] }],
    ["an entry of unknown kind", { ...append, entries: [{ kind: "surprise", term: 3, index: 5 }] }],
    [
      "too many entries",
      { ...append, entries: Array.from({ length: MAX_ENTRIES_PER_RECEIVED_MESSAGE + 1 }) },
    ],
    [
      "a chunk beyond the end",
      { kind: "snapshot", term: 1, meta, sizeBytes: 10, offset: 9, data: Buffer.from("abc") },
    ],
    [
      "a chunk that is too large",
      {
        kind: "snapshot",
        term: 1,
        meta,
        sizeBytes: 1e9,
        offset: 0,
        data: Buffer.alloc(MAX_RECEIVED_CHUNK_BYTES + 1),
      },
    ],
  ] as const) {
    it(`rejects ${what}`, () => {
      assert.throws(() => decodeRaftMessage(raw), BadRequestError);
    });
  }
});

describe("decodeConfiguration", () => {
  for (const [what, servers] of [
    ["a non-array server list", 7],
    ["the same id twice", [server("a"), server("a")]],
    ["an unknown suffrage", [{ ...server("a"), suffrage: "observer" }]],
    ["an empty id", [{ ...server("a"), id: "" }]],
    ["a name that is too long", [{ ...server("a"), name: "x".repeat(2000) }]],
    ["too many servers", Array.from({ length: MAX_SERVERS + 1 }, (_, at) => server(`n${at}`))],
  ] as const) {
    it(`rejects ${what}`, () => {
      assert.throws(() => decodeConfiguration({ servers }), BadRequestError);
    });
  }
});

describe("decodeRaftMessage's nested and optional fields", () => {
  const chunk = {
    kind: "snapshot",
    term: 1,
    meta,
    sizeBytes: 1e9,
    offset: 0,
    data: Buffer.alloc(0),
  };
  const heartbeat = { kind: "heartbeat", term: 1, commit: 0, sent: 7, read: 0, silentMs: 0 };
  const servers = Array.from({ length: MAX_SERVERS }, (_, at) => server(`n${at}`, "learner"));
  const ids = servers.map(({ id }) => id);

  it("accepts values at their limits", () => {
    for (const message of [
      { ...heartbeat, lowDisks: ids },
      { ...heartbeat, kind: "heartbeat-ok", leaseMs: 200, lowDisk: true },
      { ...chunk, data: Buffer.alloc(4 * 1024 * 1024) },
      { ...chunk, meta: { ...meta, configuration: { servers } } },
      {
        ...chunk,
        meta: { ...meta, configuration: { servers: [{ ...server("a"), name: "x".repeat(1024) }] } },
      },
    ])
      assert.equal(decodeRaftMessage(message), message);
  });

  it("names the invalid field", () => {
    const assertInvalid = (field: string, message: unknown): void =>
      assert.throws(() => decodeRaftMessage(message), {
        message: `Invalid raft message: bad ${field}`,
      });
    for (const lowDisks of ["a", ["a", 1], [...ids, "a"]])
      assertInvalid("lowDisks", { ...heartbeat, lowDisks });
    assertInvalid("lowDisk", { ...heartbeat, kind: "heartbeat-ok", leaseMs: 200, lowDisk: 1 });
    for (const field of Object.keys(meta))
      assertInvalid(field, { ...chunk, meta: { ...meta, [field]: "1" } });
    for (const field of ["id", "address", "name"])
      assertInvalid(field, {
        ...chunk,
        meta: { ...meta, configuration: { servers: [{ ...server("a"), [field]: 1 }] } },
      });
    const entry = { kind: "config", term: 3, index: 5, configuration: config };
    for (const field of ["term", "configuration"])
      assertInvalid(field, { ...append, entries: [{ ...entry, [field]: "3" }] });
    assertInvalid("term", { ...append, entries: [entry, { ...entry, index: 6, term: 2 }] });
    for (const field of ["prevIndex", "prevTerm"]) assertInvalid(field, { ...append, [field]: -1 });
    assertInvalid("entry", { ...append, entries: Array(MAX_ENTRIES_PER_RECEIVED_MESSAGE) });
    assertInvalid("entries", { ...append, entries: Array(MAX_ENTRIES_PER_RECEIVED_MESSAGE + 1) });
  });

  it("rejects malformed durations, term ends and fields of an epoch", () => {
    for (const message of [
      { ...heartbeat, silentMs: -1 },
      { ...heartbeat, kind: "heartbeat-ok", leaseMs: -1 },
      { ...chunk, meta: { ...meta, termEnds: -1 } },
    ])
      assert.throws(() => decodeRaftMessage(message), /silentMs|leaseMs|termEnds/);
    for (const field of ["epoch", "recoveredAt", "lineage"])
      assert.throws(() => decodeConfiguration({ ...config, [field]: -1 }), new RegExp(field));
  });
});
