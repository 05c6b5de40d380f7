import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";
import { startHttp } from "../../../../src/api/consul/index.ts";
import { parseAddress } from "../../../../src/lib/platform/index.ts";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import { until } from "../../../support/until.ts";
import { ENTRY, META, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { start } from "./started.ts";
import { bodyOf, openSilently, statusOf, turns } from "./wire-client.ts";

const HELD_INDEX = 7;

describe("a client that has ended its sending side", () => {
  for (const [door, odd] of [
    ["the fast path", ""],
    ["node:http", "TE: trailers\r\n"],
  ]) {
    it(`is answered by ${door}, also when it waits for a change (RFC 9293 §3.6)`, async () => {
      const { port, held } = await holding();
      const put = halfClosed(port, `PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n${odd}Content-Length: 1\r\n\r\n1`);
      assert.equal(bodyOf(await put), "true");

      const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
      let heard = "";
      socket.setEncoding("latin1").on("data", (text: string) => {
        heard += text;
      });
      socket.end(`GET /v1/kv/a?index=${HELD_INDEX} HTTP/1.1\r\nHost: x\r\n${odd}\r\n`);
      await until("the server asks whether anybody listens", () => heard.length >= 2);
      held.answer();
      await once(socket, "end");

      assert.match(heard, /^HTTP\/1\.1 404 Not Found\r\n[\s\S]*\r\n\r\n$/);
    });

    it(`waits no longer at ${door} when it has gone`, async () => {
      const { port, held } = await holding();
      const socket = connect({ port, host: "127.0.0.1" });
      socket.write(`GET /v1/kv/a?index=${HELD_INDEX} HTTP/1.1\r\nHost: x\r\n${odd}\r\n`);
      await until("the read is held", () => held.waiting === 1);

      socket.destroy();

      await until("the read has ended", () => held.waiting === 0);
    });
  }

  it("is told of by a log as long as it listens", async () => {
    const { port, log } = await start();
    const request = "GET /v1/agent/monitor?loglevel=info HTTP/1.1\r\nHost: x\r\n\r\n";
    const stays = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    let heard = "";
    stays.setEncoding("latin1").on("data", (text: string) => {
      heard += text;
    });
    stays.end(request);
    const goes = connect({ port, host: "127.0.0.1" });
    goes.write(request);
    await until("both listen", () => log.listening === 2);

    goes.destroy();

    await until("one listens", () => log.listening === 1);
    log.logger.info("a line");
    await until("the other hears", () => heard.includes("a line"));
    assert.match(heard, /\r\n0{2,}[1-9a-f]+\r\n[^\r]*a line/);
    stays.destroy();
  });
});

/** A server whose blocking reads are held until the test answers them, or their client has gone. */
async function holding(): Promise<{ readonly port: number; readonly held: { waiting: number; answer(): void } }> {
  const held = { waiting: 0, answer: (): void => {} };
  const { port } = await start({
    "KV.Get": (_request, onCancel) =>
      new Promise((resolve, reject) => {
        held.waiting++;
        held.answer = () => resolve({ value: undefined, meta: META });
        onCancel?.(() => {
          held.waiting--;
          reject(new CancelledError());
        });
      }),
  });
  return { port, held };
}

describe("heads that only people and old programs write", () => {
  const heads: readonly (readonly [what: string, head: string])[] = [
    ["line feeds alone", "GET /v1/kv/a?raw HTTP/1.0\n\n"],
    ["line feeds alone, with headers", "GET /v1/kv/a?raw HTTP/1.1\nHost: x\nConnection: keep-alive\n\n"],
    ["a folded header", "GET /v1/kv/a?raw HTTP/1.0\r\nX-Name: a\r\n b\r\n\tc\r\n\r\n"],
    ["the same length twice", "PUT /v1/kv/a HTTP/1.0\r\nContent-Length: 1\r\ncontent-length:1\r\n\r\n1"],
  ];
  for (const [what, head] of heads) {
    it(`are taken, in one piece and in several: ${what} (RFC 9112 §2.2, §5.2)`, async () => {
      await using server = await startHttp({
        ...testOptions(new ScriptedBackend({ "KV.Get": async () => ({ value: ENTRY, meta: META }) })),
        listenAddresses: ["127.0.0.1:0"],
      });
      const { port } = parseAddress(server.addresses[0] ?? "");
      assert.equal(statusOf(await halfClosed(port, head)), 200);

      const socket = await openSilently(port);
      const heard = collect(socket);
      for (const line of head.split(/(?<=\n)/)) {
        socket.write(line);
        await turns(3);
      }
      assert.equal(statusOf(await heard), 200);
    });
  }

  it("are refused when nobody can tell what is meant, with the reason", async () => {
    await using server = await startHttp({ ...testOptions(new ScriptedBackend()), listenAddresses: ["127.0.0.1:0"] });
    const { port } = parseAddress(server.addresses[0] ?? "");
    const put = (headers: string): Promise<string> => halfClosed(port, `PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n${headers}\r\n1`);
    assert.match(await put("Content-Length: 1\r\nContent-Length: 2\r\n"), /^HTTP\/1\.1 400 Bad Request: .*Content-Length/);
    assert.match(await put("Content-Length: 1\r\nTransfer-Encoding: chunked\r\n"), /^HTTP\/1\.1 400 Bad Request: .*Transfer-Encoding/);
    assert.match(await halfClosed(port, "GET /v1/kv/a HTTP/1.1\r\nHo"), /^HTTP\/1\.1 400 Bad Request/);
  });
});

/** What comes back for bytes that are followed by the end of the sending side. */
async function halfClosed(port: number, bytes: string): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  socket.end(bytes, "latin1");
  return collect(socket);
}

async function collect(socket: Socket): Promise<string> {
  let text = "";
  for await (const chunk of socket) text += (chunk as Buffer).toString("latin1");
  return text;
}
