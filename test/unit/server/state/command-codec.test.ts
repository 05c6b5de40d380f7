import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { BugError } from "../../../../src/lib/util/assert.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { decodeCommand } from "../../../../src/server/state/command-codec.ts";
import type { Command } from "../../../../src/server/state/index.ts";
import { encodeCommand } from "../../../../src/server/state/index.ts";
import { bytes, check, key, node, service, session } from "./harness.ts";

const value = { key: key("k\u00e9"), value: Buffer.from([0, 255]), flags: 18446744073709551615n };
const COMMANDS: readonly Command[] = [
  { type: "kv.write", body: { verb: "set", ...value } },
  { type: "kv.write", body: { verb: "set", ...value, flags: 0n } },
  { type: "kv.write", body: { verb: "cas", ...value, index: 2 ** 40 } },
  { type: "kv.write", body: { verb: "lock", ...value, session: "s" } },
  { type: "kv.write", body: { verb: "unlock", ...value, session: "s" } },
  { type: "kv.write", body: { verb: "delete", key: key("k") } },
  { type: "kv.write", body: { verb: "delete-cas", key: key("k"), index: 3 } },
  { type: "kv.write", body: { verb: "delete-tree", prefix: key("") } },
  { type: "kv.reap", body: { upTo: 5 } },
  {
    type: "session.create",
    body: { session: session({ serviceChecks: [{ id: "a", namespace: "" }] }) },
  },
  { type: "session.destroy", body: { id: "x" } },
  {
    type: "catalog.register",
    body: {
      node: node("n"),
      skipNodeUpdate: true,
      service: service("s", { proxy: { Deep: [1, null] } }),
      checks: [check("c")],
    },
  },
  { type: "catalog.deregister", body: { node: "n", serviceId: "", checkId: "" } },
  {
    type: "catalog.remove",
    body: { node: "n", serviceId: "s", checkId: "", at: 1_700_000_000_000 },
  },
  {
    type: "catalog.sync",
    body: {
      registration: {
        node: node("n"),
        skipNodeUpdate: true,
        service: undefined,
        checks: [check("c")],
      },
      heeds: { service: Number.MAX_SAFE_INTEGER, checks: [0] },
    },
  },
  { type: "catalog.reap", body: { before: 1_700_000_000_000 } },
  {
    type: "txn.remove",
    body: {
      ops: [{ kind: "check", verb: "delete", check: check("c"), index: 0 }],
      at: 1_700_000_000_000,
    },
  },
  { type: "query.delete", body: { id: "q" } },
  { type: "coordinates.update", body: { updates: [] } },
  {
    type: "txn",
    body: {
      ops: [
        { kind: "kv", op: { verb: "set", ...value } },
        { kind: "kv", op: { verb: "check-session", key: key("k"), session: "s" } },
        { kind: "node", verb: "cas", node: node("n"), index: 4 },
        { kind: "refused", what: "no" },
      ],
    },
  },
];

describe("command codec", () => {
  for (const command of COMMANDS) {
    it(`round-trips ${command.type} ${"verb" in command.body ? command.body.verb : ""}`, () => {
      const decoded = decodeCommand(encodeCommand(command));
      // Encoding drops undefined fields, so compare as JSON.
      assert.deepEqual(JSON.parse(plain(decoded)), JSON.parse(plain(command)));
    });
  }

  it("encodes for the oldest server's version and rejects commands that the oldest server cannot read", () => {
    const task = {
      id: "t",
      serviceId: "s",
      nodeId: "",
      desiredState: "running",
      spec: {},
      serviceLabels: {},
      ports: [],
      status: {},
    };
    const changes = [{ table: "tasks", seen: 0, put: task }];
    const write = {
      type: "swarm.write",
      body: { changes, whole: true, at: 1 },
    } as unknown as Command<"swarm.write">;
    const decodeBody = (entry: Uint8Array): unknown => decodeMsgpack(entry.subarray(1));
    assert.throws(() => encodeCommand(write, 0), {
      code: "unavailable",
      message: /Cannot use "swarm.write"/,
    });
    assert.deepEqual(Object.keys(decodeBody(encodeCommand(write, 1)) as object), [
      "changes",
      "whole",
      "at",
      "shared",
    ]);
    for (const version of [1, 2])
      assert.deepEqual(decodeCommand(encodeCommand(write, version)), write);
    assert.throws(() => encodeCommand({ type: "swarm.report", body: { reports: [], at: 1 } }, 0), {
      code: "unavailable",
      message: /runs an older version/,
    });
  });

  it("refuses to encode a command that would fail to decode", () => {
    for (const port of [1e300, 1.5, 2 ** 53])
      assert.throws(
        () =>
          encodeCommand({
            type: "catalog.register",
            body: {
              node: node("n"),
              skipNodeUpdate: false,
              service: service("s", { port }),
              checks: [],
            },
          }),
        {
          code: "internal",
          message:
            /^Cannot write data that could not be read back: .*service\.port is not a whole number$/,
        },
      );
  });

  it("keeps command numbers stable", () => {
    const numbers = new Map(COMMANDS.map((command) => [command.type, encodeCommand(command)[0]]));
    assert.deepEqual(Object.fromEntries(numbers), {
      "kv.write": 1,
      "kv.reap": 2,
      "session.create": 3,
      "session.destroy": 4,
      "catalog.register": 5,
      "catalog.deregister": 6,
      txn: 7,
      "query.delete": 10,
      "coordinates.update": 11,
      "catalog.remove": 13,
      "catalog.sync": 14,
      "catalog.reap": 15,
      "txn.remove": 16,
    });
  });

  it("throws on an unknown command unless it is marked as ignorable", () => {
    assert.throws(() => decodeCommand(Buffer.from([77, 0xc0])), BugError);
    assert.equal(decodeCommand(Buffer.from([0x80 | 77, 0xc0])), undefined);
  });

  for (const [title, data] of [
    ["an empty entry", Buffer.of()],
    ["a missing body", Buffer.from([1])],
    ["invalid MessagePack", Buffer.from([1, 0xc1])],
    ["an unknown verb", Buffer.from([1, ...encodeMsgpack([9, "k"])])],
    ["a string instead of bytes", Buffer.from([1, ...encodeMsgpack([1, "k", "v", 0])])],
    ["a negative flag", Buffer.from([1, ...encodeMsgpack([1, "k", bytes("v"), -1])])],
    ["an unknown operation", Buffer.from([7, ...encodeMsgpack({ ops: [{ kind: "toString" }] })])],
    ["a missing field", Buffer.from([2, ...encodeMsgpack({})])],
  ] as const) {
    it(`rejects ${title} as corrupt`, () =>
      assert.throws(() => decodeCommand(data), { code: "corrupt" }));
  }
});

function plain(command: unknown): string {
  return JSON.stringify(command, (_, each: unknown) =>
    typeof each === "bigint" ? String(each) : each instanceof Uint8Array ? [...each] : each,
  );
}

describe("the memory of log entries", () => {
  it("excludes the buffers that other requests allocate between two writes", () => {
    const entries = Array.from({ length: 1000 }, () => {
      encodeMsgpack("x".repeat(3000));
      Buffer.allocUnsafe(3000);
      return encodeCommand({ type: "kv.write", body: { verb: "set", ...value } });
    });
    const retained = [...new Set(entries.map(({ buffer }) => buffer))];
    assert.ok(retained.reduce((sum, { byteLength }) => sum + byteLength, 0) <= 128 * 1024);
  });
});
