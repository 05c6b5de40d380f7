import assert from "node:assert/strict";
import { gunzipSync, gzipSync } from "node:zlib";
import { decode, encode } from "dns-packet";
import { decodeQuestion } from "../../src/api/dns/question.ts";
import { decodeDatagram, StreamReader } from "../../src/cluster/gossip/wire/envelope.ts";
import { WireError } from "../../src/cluster/gossip/wire/error.ts";
import { decodeMessage, encodeMessage } from "../../src/cluster/gossip/wire/memberlist.ts";
import { decodeSerf, decodeTags, encodeSerf } from "../../src/cluster/gossip/wire/serf.ts";
import { KvorumError } from "../../src/lib/util/errors.ts";
import { asIndex, asTerm } from "../../src/lib/util/ids.ts";
import { decodeMsgpack, encodeMsgpack } from "../../src/lib/util/msgpack.ts";
import { inspectArchive, writeArchive } from "../../src/server/snapshot-archive/index.ts";
import { inspectSnapshot } from "../../src/server/state/index.ts";
import datagrams from "../unit/cluster/gossip/vectors/datagrams.json" with { type: "json" };
import exchanges from "../unit/cluster/gossip/vectors/streams.json" with { type: "json" };
import { StoreHarness } from "../unit/server/state/harness.ts";
import type { FuzzTarget } from "./fuzz.ts";
import { same, unlessRefused } from "./refusals.ts";

const bytesOf = (rows: readonly { readonly hex: string }[]): readonly Buffer[] => rows.map(({ hex }) => Buffer.from(hex, "hex"));
const OPEN = { keys: [], verify: false };

/** What agents send each other by UDP. */
const gossip: FuzzTarget = {
  name: "gossip",
  samples: bytesOf(datagrams.datagrams),
  check(input) {
    for (const message of decodeDatagram(input, OPEN, (fault) => assert.ok(fault instanceof WireError))) {
      same(decodeMessage(encodeMessage(message)), message, "another message when it is written and read again");
      if (message.kind !== "user") continue;
      const inner = unlessRefused(() => decodeSerf(message.payload), WireError);
      if (inner !== undefined) same(decodeSerf(encodeSerf(inner)), inner, "another message when it is written and read again");
    }
    decodeTags(input);
  },
};

/** What they send by TCP, whole and in two pieces. */
const streams: FuzzTarget = {
  name: "gossip-stream",
  samples: bytesOf(exchanges.exchanges.map(({ request }) => request)),
  check(input) {
    const read = (...pieces: readonly Buffer[]): unknown => {
      const reader = new StreamReader(OPEN);
      let found: unknown;
      for (const [at, piece] of pieces.entries()) found ??= reader.push(piece, at === pieces.length - 1);
      return found;
    };
    const whole = unlessRefused(() => read(input), WireError);
    const middle = input.length >> 1;
    const pieces = unlessRefused(() => read(input.subarray(0, middle), input.subarray(middle)), WireError);
    assert.ok(whole === undefined || pieces !== undefined, "it depends on where the stream is cut");
  },
};

const msgpack: FuzzTarget = {
  name: "msgpack",
  samples: [{ a: [1, -2.5, 2n ** 63n, null, true, "é"], b: Buffer.from([0, 255]), c: { d: undefined } }, [], "x".repeat(40)].map(encodeMsgpack),
  check(input) {
    const value = unlessRefused(() => ({ decoded: decodeMsgpack(input) }), KvorumError);
    if (value === undefined) return;
    const again = encodeMsgpack(value.decoded);
    assert.ok(encodeMsgpack(decodeMsgpack(again)).equals(again), "other bytes when it is read and written again");
  },
};

/** The same names as another library reads, where those are plain. */
const dns: FuzzTarget = {
  name: "dns",
  samples: [
    encode({ type: "query", id: 7, flags: 0x100, questions: [{ type: "SRV", name: "web.service.consul" }] }),
    encode({
      type: "query",
      questions: [{ type: "A", name: "a.node.dc1.consul" }],
      additionals: [
        { type: "OPT", name: ".", udpPayloadSize: 4096, flags: 0, options: [{ code: 8, family: 1, sourcePrefixLength: 24, ip: "10.1.2.0" }] } as never,
      ],
    }),
  ],
  check(input) {
    const decoded = decodeQuestion(input);
    if (decoded.kind !== "question" || !/^[a-z0-9.-]+$/i.test(decoded.question.name)) return;
    const theirs = unlessRefused(() => decode(input), Error);
    if (theirs?.questions?.length === 1) assert.equal(decoded.question.name, theirs.questions[0]?.name);
  },
};

/** The state as servers keep it and send it to each other. */
const state: FuzzTarget = {
  name: "snapshot",
  samples: [stateOf()],
  check: async (input) => void (await orRefused(inspectSnapshot([input]))),
};

/** What users restore: the tar in it, since whatever is no gzip ends there. */
const archive: FuzzTarget = {
  name: "snapshot-archive",
  samples: [await tarOf(stateOf())],
  check: async (input) => void (await orRefused(inspectArchive(only(gzipSync(input, { level: 1 }))))),
};

async function orRefused<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof KvorumError) return undefined;
    throw error;
  }
}

function stateOf(): Buffer {
  const bench = new StoreHarness();
  bench.node();
  bench.service("web");
  bench.session();
  for (const name of ["a", "b"]) bench.set(name);
  return Buffer.concat([...bench.store.snapshot().chunks()]);
}

async function tarOf(content: Buffer): Promise<Buffer> {
  const meta = { index: asIndex(42), term: asTerm(3), configuration: { servers: [] }, configurationIndex: asIndex(7) };
  const parts: Uint8Array[] = [];
  for await (const part of writeArchive({ meta, sizeBytes: content.length, chunks: only(content), id: "3-42-99" })) parts.push(part);
  return gunzipSync(Buffer.concat(parts));
}

async function* only(bytes: Buffer): AsyncGenerator<Uint8Array> {
  yield bytes;
}

export const MESSAGES: readonly FuzzTarget[] = [gossip, streams, msgpack, dns, state, archive];
