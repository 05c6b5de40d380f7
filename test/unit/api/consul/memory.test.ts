import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, request, ServerResponse } from "node:http";
import { createInterface } from "node:readline";
import { describe, it } from "node:test";
import { createGunzip } from "node:zlib";
import { KV_LIST_CACHE_MAX_BYTES } from "../../../../src/api/consul/limits.ts";
import { compressWithCache } from "../../../../src/api/consul/responses/gzip.ts";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { type ByteString, utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { type JournalPage, KvListCache } from "../../../../src/model/index.ts";
import { liveBytes, MIB } from "../../../support/memory.ts";
import { until } from "../../../support/until.ts";
import { ENTRY, META, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { start } from "./started.ts";
import {
  getResponseStatus,
  openIdleConnection,
  sendRaw,
  splitResponses,
  turns,
} from "./wire-client.ts";

const ENCODINGS = ["identity", "gzip"] as const;
/**
 * This amount far exceeds the combined capacity of the kernel's socket buffers and the server's
 * backlog.
 */
const MAX_EVENTS = 400;

function randomValue(length = 256 * 1024): ByteString {
  return randomBytes(length).toString("latin1") as ByteString;
}

function createGate(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

/** Opens a stream, and reads nothing of its body. */
async function open(port: number, path: string, encoding: string): Promise<IncomingMessage> {
  const sent = request({
    host: "127.0.0.1",
    port,
    path,
    agent: false,
    headers: { "Accept-Encoding": encoding },
  }).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  assert.equal(response.headers["content-encoding"] ?? "identity", encoding);
  return response;
}

/** Reads until the stream ends or `isEnough` holds, then disconnects. */
async function read(
  response: IncomingMessage,
  isEnough: (text: string) => boolean = () => false,
): Promise<string> {
  let text = "";
  for await (const chunk of response.headers["content-encoding"] === "gzip"
    ? response.pipe(createGunzip())
    : response) {
    text += String(chunk);
    if (isEnough(text)) break;
  }
  response.destroy();
  return text;
}

/** Starts a server that returns a new, incompressible result for every read. */
async function startBusy(): Promise<{ port: number; reads: () => number }> {
  let index = 0;
  const { port } = await start({
    "KV.Get": () => ({
      value: { ...ENTRY, value: randomValue() },
      meta: { ...META, index: ++index },
    }),
    "Journal.Read": async (): Promise<JournalPage> => {
      await turns(1);
      const what = {
        kind: "key",
        key: ENTRY.key,
        change: "set",
        index: ++index,
        value: randomValue(),
        before: undefined,
      } as const;
      return {
        journal: "j",
        server: "s",
        last: index,
        hasGap: false,
        events: [{ id: index, at: 1, what }],
      };
    },
  });
  return { port, reads: () => index };
}

for (const encoding of ENCODINGS) {
  describe(`streams with ${encoding} encoding`, { timeout: 120_000 }, () => {
    for (const path of ["/v1/watch?on=kv/big", "/v1/agent/journal?follow&key=big&values"]) {
      it(`${path} closes the stream with an error message when the client stops reading [slow]`, async (t) => {
        const { port, reads } = await startBusy();
        // A pause in the reads does not prove that the stream has ended, because the server also
        // waits for the compressor.
        const { mock: ends } = t.mock.method(ServerResponse.prototype, "end");
        const response = await open(port, path, encoding);
        await until("the stream ends", () => ends.callCount() > 0 || reads() >= MAX_EVENTS);
        assert.ok(reads() < MAX_EVENTS, "the server keeps producing for a stalled client");
        const tail = (await read(response)).slice(-200);
        assert.match(tail, /event: end\ndata: "The client is reading too slowly/);
      });
    }

    it("/v1/agent/monitor reports how many lines it dropped [slow]", async () => {
      const { port, log } = await start();
      const response = await open(port, "/v1/agent/monitor?logjson", encoding);
      const before = liveBytes();
      for (let line = 0; line < MAX_EVENTS; line++) {
        log.logger.info(`line ${randomBytes(64 * 1024).toString("base64")}`);
        await turns(1);
      }
      assert.ok(liveBytes() - before < 8 * MIB);
      // The report is not always the last line: a backlog in the compressor can clear early.
      let [delivered, dropped] = [0, 0];
      const input = encoding === "gzip" ? response.pipe(createGunzip()) : response;
      for await (const line of createInterface({ input })) {
        if (line.includes('"line ')) delivered++;
        else dropped += JSON.parse(line).dropped ?? 0;
        if (delivered + dropped >= MAX_EVENTS) break;
      }
      response.destroy();
      assert.ok(dropped > 0);
      assert.equal(delivered + dropped, MAX_EVENTS);
      await until("the listener is removed", () => log.listening === 0);
    });

    it("/v1/watch does not disconnect a client when a single event exceeds the backlog limit [slow]", async () => {
      const value = randomValue(2 * MIB);
      const { port } = await start({
        "KV.Get": ({ key, options: { minIndex } }) =>
          minIndex >= 2
            ? new Promise(() => undefined)
            : { value: { ...ENTRY, key, value }, meta: { ...META, index: minIndex + 1 } },
      });
      const text = await read(await open(port, "/v1/watch?on=kv/big", encoding), (soFar) =>
        soFar.includes("id: 2\n"),
      );
      assert.ok(text.includes("id: 2\n"));
    });

    it("a download delivers each chunk immediately, and waits for a stalled client", async () => {
      let produced = 0;
      const firstWasRead = createGate();
      async function* chunks(): AsyncGenerator<Uint8Array> {
        yield Buffer.from("first");
        await firstWasRead.promise;
        for (; produced < MAX_EVENTS; produced++) yield randomBytes(256 * 1024);
      }
      const backend = Object.assign(new ScriptedBackend(), {
        saveSnapshot: async () => ({ chunks: chunks(), meta: META }),
      });
      const { port } = await start({}, {}, {}, { backend: testOptions(backend).backend });
      const response = await open(port, "/v1/snapshot", encoding);
      const body = encoding === "gzip" ? response.pipe(createGunzip()) : response;
      await once(body, "readable");
      assert.equal(String(body.read()), "first");
      firstWasRead.resolve();
      await untilSteady(() => produced);
      assert.ok(produced < MAX_EVENTS);
      response.destroy();
    });
  });
}

/** Waits until a counter starts increasing and then stops, or until it reaches `MAX_EVENTS`. */
async function untilSteady(count: () => number): Promise<void> {
  const samples: number[] = [];
  await until(
    "the counter is steady",
    () =>
      samples.push(count()) > 5 &&
      count() > 0 &&
      (count() >= MAX_EVENTS || samples.at(-6) === count()),
  );
}

describe("request bodies", { timeout: 120_000 }, () => {
  it("every route that buffers its body rejects one that exceeds its limit [slow]", async () => {
    const { port } = await start();
    const { config } = testOptions(new ScriptedBackend());
    for (const { method, path, body } of HTTP_API_ROUTES) {
      if (body?.kind !== "collect") continue;
      const { announced, collected } = body.limit(config);
      const head = `${method} ${path.replace(/\*.*/, "x")} HTTP/1.1\r\nHost: 127.0.0.1\r\n`;
      const declared = await sendRaw(port, `${head}Content-Length: ${announced + 1}\r\n\r\n`);
      const chunk = `${(collected + 1).toString(16)}\r\n${"x".repeat(collected + 1)}\r\n0\r\n\r\n`;
      const chunked = await sendRaw(port, `${head}Transfer-Encoding: chunked\r\n\r\n${chunk}`);
      assert.deepEqual(
        [getResponseStatus(declared.text), getResponseStatus(chunked.text)],
        [413, 413],
        `${method} ${path}`,
      );
    }
  });

  it("the server defers pipelined requests during a blocking query and serves them all afterward [slow]", async () => {
    const blocked = createGate();
    const { port, backend } = await start({
      "KV.Get": () => blocked.promise.then(() => ({ value: ENTRY, meta: META })),
    });
    const count = 12_000;
    const get = (path: string, headers = ""): string =>
      `GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n${headers}\r\n`;
    const requests = Buffer.from(
      get("/v1/kv/a?index=1") +
        get("/v1/status/peers").repeat(count) +
        get("/v1/status/peers", "Connection: close\r\n"),
    );
    const socket = await openIdleConnection(port);
    const before = liveBytes();
    socket.write(requests);
    await until("the first request blocks", () => backend.asked.length === 1);
    await turns(200);
    assert.ok(liveBytes() - before < 8 * MIB);
    blocked.resolve();
    let text = "";
    for await (const chunk of socket) text += String(chunk);
    assert.equal(splitResponses(text).length, count + 2);
  });
});

describe("the cache of key lists", () => {
  for (const [lists, valueBytes] of [
    [12_000, 1],
    [300, 100_000],
  ] as const) {
    it(`stays within its limit for ${lists} compressed lists with values of ${valueBytes} bytes [slow]`, async () => {
      const before = liveBytes();
      const cache = new KvListCache(KV_LIST_CACHE_MAX_BYTES);
      for (let index = 0; index < lists; index++) {
        const key = utf8ToByteString(`u/${index}/k`);
        await compressWithCache(
          cache.write(key, [{ ...ENTRY, key, value: randomValue(valueBytes) }]),
        );
      }
      const retained = liveBytes() - before;
      assert.ok(retained < KV_LIST_CACHE_MAX_BYTES + MIB, `${retained} bytes`);
      assert.ok(cache.write("alive", [ENTRY]).length > 0);
    });
  }
});
