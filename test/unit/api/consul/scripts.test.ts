import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";
import { startHttpServer } from "../../../../src/api/consul/index.ts";
import { parseAddress } from "../../../../src/lib/platform/index.ts";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import { until } from "../../../support/until.ts";
import { ENTRY, META, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { start } from "./started.ts";
import { getResponseBody, getResponseStatus, openIdleConnection, turns } from "./wire-client.ts";

const HELD_INDEX = 7;

describe("a half-closed client", () => {
  for (const [handler, extraHeader] of [
    ["the fast path", ""],
    ["node:http", "TE: trailers\r\n"],
  ]) {
    it(`receives a response from ${handler}, even to a blocking query (RFC 9293 §3.6)`, async () => {
      const { port, held } = await startBlockingServer();
      const put = sendAndHalfClose(
        port,
        `PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n${extraHeader}Content-Length: 1\r\n\r\n1`,
      );
      assert.equal(getResponseBody(await put), "true");

      const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
      let received = "";
      socket.setEncoding("latin1").on("data", (text: string) => {
        received += text;
      });
      socket.end(`GET /v1/kv/a?index=${HELD_INDEX} HTTP/1.1\r\nHost: x\r\n${extraHeader}\r\n`);
      await until("the server probes the connection", () => received.length >= 2);
      held.answer();
      await once(socket, "end");

      assert.match(received, /^HTTP\/1\.1 404 Not Found\r\n[\s\S]*\r\n\r\n$/);
    });

    it(`has its blocking query canceled by ${handler} after disconnecting`, async () => {
      const { port, held } = await startBlockingServer();
      const socket = connect({ port, host: "127.0.0.1" });
      socket.write(`GET /v1/kv/a?index=${HELD_INDEX} HTTP/1.1\r\nHost: x\r\n${extraHeader}\r\n`);
      await until("the query blocks", () => held.waiting === 1);

      socket.destroy();

      await until("the query is canceled", () => held.waiting === 0);
    });
  }

  it("keeps receiving the log stream until it disconnects", async () => {
    const { port, log } = await start();
    const request = "GET /v1/agent/monitor?loglevel=info HTTP/1.1\r\nHost: x\r\n\r\n";
    const stays = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    let received = "";
    stays.setEncoding("latin1").on("data", (text: string) => {
      received += text;
    });
    stays.end(request);
    const goes = connect({ port, host: "127.0.0.1" });
    goes.write(request);
    await until("both clients are subscribed", () => log.listening === 2);

    goes.destroy();

    await until("one client remains subscribed", () => log.listening === 1);
    log.logger.info("a line");
    await until("the remaining client receives the line", () => received.includes("a line"));
    assert.match(received, /\r\n0{2,}[1-9a-f]+\r\n[^\r]*a line/);
    stays.destroy();
  });
});

/**
 * Starts a server whose blocking queries wait until the test releases them or the client
 * disconnects.
 */
async function startBlockingServer(): Promise<{
  readonly port: number;
  readonly held: { waiting: number; answer(): void };
}> {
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

describe("nonstandard request heads", () => {
  const heads: readonly (readonly [what: string, head: string])[] = [
    ["bare line feeds", "GET /v1/kv/a?raw HTTP/1.0\n\n"],
    [
      "bare line feeds with headers",
      "GET /v1/kv/a?raw HTTP/1.1\nHost: x\nConnection: keep-alive\n\n",
    ],
    ["a folded header", "GET /v1/kv/a?raw HTTP/1.0\r\nX-Name: a\r\n b\r\n\tc\r\n\r\n"],
    [
      "a repeated Content-Length",
      "PUT /v1/kv/a HTTP/1.0\r\nContent-Length: 1\r\ncontent-length:1\r\n\r\n1",
    ],
  ];
  for (const [what, head] of heads) {
    it(`are accepted in one or several packets: ${what} (RFC 9112 §2.2, §5.2)`, async () => {
      await using server = await startHttpServer({
        ...testOptions(
          new ScriptedBackend({ "KV.Get": async () => ({ value: ENTRY, meta: META }) }),
        ),
        listenAddresses: ["127.0.0.1:0"],
      });
      const { port } = parseAddress(server.addresses[0] ?? "");
      assert.equal(getResponseStatus(await sendAndHalfClose(port, head)), 200);

      const socket = await openIdleConnection(port);
      const received = collect(socket);
      for (const line of head.split(/(?<=\n)/)) {
        socket.write(line);
        await turns(3);
      }
      assert.equal(getResponseStatus(await received), 200);
    });
  }

  it("are rejected with a reason if they are ambiguous or incomplete", async () => {
    await using server = await startHttpServer({
      ...testOptions(new ScriptedBackend()),
      listenAddresses: ["127.0.0.1:0"],
    });
    const { port } = parseAddress(server.addresses[0] ?? "");
    const put = (headers: string): Promise<string> =>
      sendAndHalfClose(port, `PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n${headers}\r\n1`);
    assert.match(
      await put("Content-Length: 1\r\nContent-Length: 2\r\n"),
      /^HTTP\/1\.1 400 Bad Request: .*Content-Length/,
    );
    assert.match(
      await put("Content-Length: 1\r\nTransfer-Encoding: chunked\r\n"),
      /^HTTP\/1\.1 400 Bad Request: .*Transfer-Encoding/,
    );
    assert.match(
      await sendAndHalfClose(port, "GET /v1/kv/a HTTP/1.1\r\nHo"),
      /^HTTP\/1\.1 400 Bad Request/,
    );
  });
});

/** Sends bytes, half-closes the connection and returns the response. */
async function sendAndHalfClose(port: number, bytes: string): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  socket.end(bytes, "latin1");
  return collect(socket);
}

async function collect(socket: Socket): Promise<string> {
  let text = "";
  for await (const chunk of socket) text += (chunk as Buffer).toString("latin1");
  return text;
}
