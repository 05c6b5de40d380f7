import assert from "node:assert/strict";
import { gunzipSync, gzipSync } from "node:zlib";
import { decode, encode } from "dns-packet";
import { decodeQuestion } from "../../src/api/dns/question.ts";
import { decodeDatagram, StreamReader } from "../../src/cluster/gossip/wire/envelope.ts";
import { WireError } from "../../src/cluster/gossip/wire/error.ts";
import { decodeMessage, encodeMessage } from "../../src/cluster/gossip/wire/memberlist.ts";
import {
  decodeSerfMessage,
  decodeTags,
  encodeSerfMessage,
} from "../../src/cluster/gossip/wire/serf.ts";
import { decodeMsgpack, encodeMsgpack } from "../../src/lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../src/lib/util/errors.ts";
import { asLogIndex, asTerm } from "../../src/lib/util/ids.ts";
import { inspectArchive, writeArchive } from "../../src/server/snapshot-archive/index.ts";
import { inspectSnapshot } from "../../src/server/state/index.ts";
import datagrams from "../unit/cluster/gossip/vectors/datagrams.json" with { type: "json" };
import exchanges from "../unit/cluster/gossip/vectors/streams.json" with { type: "json" };
import { StoreHarness } from "../unit/server/state/harness.ts";
import { assertSame, tryParse } from "./assertions.ts";
import type { FuzzTarget } from "./fuzz.ts";

const decodeHexRows = (rows: readonly { readonly hex: string }[]): readonly Buffer[] =>
  rows.map(({ hex }) => Buffer.from(hex, "hex"));
const OPEN = { keys: [], verify: false };

/** Gossip datagrams (UDP). */
const gossip: FuzzTarget = {
  name: "gossip",
  samples: decodeHexRows(datagrams.datagrams),
  check(input) {
    for (const message of decodeDatagram(input, OPEN, (fault) =>
      assert.ok(fault instanceof WireError),
    )) {
      assertSame(
        decodeMessage(encodeMessage(message)),
        message,
        "the message changed in an encode/decode round trip",
      );
      if (message.kind !== "user") continue;
      const inner = tryParse(() => decodeSerfMessage(message.payload), WireError);
      if (inner !== undefined)
        assertSame(
          decodeSerfMessage(encodeSerfMessage(inner)),
          inner,
          "the message changed in an encode/decode round trip",
        );
    }
    decodeTags(input);
  },
};

/** Fuzzes gossip streams (TCP). Each input is read once as a single chunk and once split in two. */
const streams: FuzzTarget = {
  name: "gossip-stream",
  samples: decodeHexRows(exchanges.exchanges.map(({ request }) => request)),
  check(input) {
    const read = (...chunks: readonly Buffer[]): unknown => {
      const reader = new StreamReader(OPEN);
      let found: unknown;
      for (const [at, chunk] of chunks.entries())
        found ??= reader.push(chunk, at === chunks.length - 1);
      return found;
    };
    const whole = tryParse(() => read(input), WireError);
    const middle = input.length >> 1;
    const chunks = tryParse(
      () => read(input.subarray(0, middle), input.subarray(middle)),
      WireError,
    );
    assert.ok(
      whole === undefined || chunks !== undefined,
      "the result depends on where the stream is split",
    );
  },
};

const msgpack: FuzzTarget = {
  name: "msgpack",
  samples: [
    { a: [1, -2.5, 2n ** 63n, null, true, "é"], b: Buffer.from([0, 255]), c: { d: undefined } },
    [],
    "x".repeat(40),
  ].map(encodeMsgpack),
  check(input) {
    const value = tryParse(() => ({ decoded: decodeMsgpack(input) }), KvorumError);
    if (value === undefined) return;
    const again = encodeMsgpack(value.decoded);
    assert.ok(
      encodeMsgpack(decodeMsgpack(again)).equals(again),
      "the bytes changed in a decode/encode round trip",
    );
  },
};

/**
 * Fuzzes DNS queries. Names without special characters must decode the same as in an independent
 * library.
 */
const dns: FuzzTarget = {
  name: "dns",
  samples: [
    encode({
      type: "query",
      id: 7,
      flags: 0x100,
      questions: [{ type: "SRV", name: "web.service.consul" }],
    }),
    encode({
      type: "query",
      questions: [{ type: "A", name: "a.node.dc1.consul" }],
      additionals: [
        {
          type: "OPT",
          name: ".",
          udpPayloadSize: 4096,
          flags: 0,
          options: [{ code: 8, family: 1, sourcePrefixLength: 24, ip: "10.1.2.0" }],
        } as never,
      ],
    }),
  ],
  check(input) {
    const decoded = decodeQuestion(input);
    if (decoded.kind !== "question" || !/^[a-z0-9.-]+$/i.test(decoded.question.name)) return;
    const theirs = tryParse(() => decode(input), Error);
    if (theirs?.questions?.length === 1)
      assert.equal(decoded.question.name, theirs.questions[0]?.name);
  },
};

/** State snapshots, as servers store and exchange them. */
const state: FuzzTarget = {
  name: "snapshot",
  samples: [buildSnapshot()],
  check: async (input) => void (await ignoreRejection(inspectSnapshot([input]))),
};

/**
 * Fuzzes the snapshot archives that users restore. The tar data is mutated before compression,
 * because invalid gzip data would never reach the parser.
 */
const archive: FuzzTarget = {
  name: "snapshot-archive",
  samples: [await buildTar(buildSnapshot())],
  check: async (input) =>
    void (await ignoreRejection(inspectArchive(singleChunk(gzipSync(input, { level: 1 }))))),
};

async function ignoreRejection<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof KvorumError) return undefined;
    throw error;
  }
}

function buildSnapshot(): Buffer {
  const bench = new StoreHarness();
  bench.node();
  bench.service("web");
  bench.session();
  for (const name of ["a", "b"]) bench.set(name);
  return Buffer.concat([...bench.store.snapshot().chunks()]);
}

async function buildTar(content: Buffer): Promise<Buffer> {
  const meta = {
    index: asLogIndex(42),
    term: asTerm(3),
    configuration: { servers: [] },
    configurationIndex: asLogIndex(7),
  };
  const parts: Uint8Array[] = [];
  for await (const part of writeArchive({
    meta,
    sizeBytes: content.length,
    chunks: singleChunk(content),
    id: "3-42-99",
  }))
    parts.push(part);
  return gunzipSync(Buffer.concat(parts));
}

async function* singleChunk(bytes: Buffer): AsyncGenerator<Uint8Array> {
  yield bytes;
}

export const MESSAGES: readonly FuzzTarget[] = [gossip, streams, msgpack, dns, state, archive];
