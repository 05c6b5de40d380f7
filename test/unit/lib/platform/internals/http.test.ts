import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import {
  allowHalfClosedClients,
  attachHttpParser,
  createUpgradeResponse,
  detachConnectionHandler,
  editResponseHead,
  isChunked,
  isKeptAlive,
  setKeptAlive,
} from "../../../../../src/lib/platform/index.ts";

/** Sends a request, closes the sending side, and returns everything that the server sends. */
async function exchange(server: Server, headers = ""): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  socket.end(`GET / HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`);
  return text(socket).finally(() => server.close());
}

describe("the internals of node:http", () => {
  it("let a server respond after the client has closed its sending side", async () => {
    const server = createServer(({ socket }, response) =>
      socket.once("end", () => response.end("late")),
    );
    assert.equal(allowHalfClosedClients(server), true);
    assert.match(await exchange(server), /late$/);
  });

  it("let the owner of a socket supply the parser's input, and reuse its buffer", async () => {
    const server = createServer(async (request, response) => response.end(await text(request)));
    const handleConnection = detachConnectionHandler(server, "connection");
    server.on("connection", (socket) => {
      const parser = attachHttpParser(socket, handleConnection);
      socket.once("end", () => {
        const bytes = Buffer.from("PUT / HTTP/1.0\r\nContent-Length: 3\r\n\r\nown");
        parser.write(bytes);
        bytes.fill(0);
      });
    });
    assert.match(await exchange(server), /\r\n\r\nown$/);
  });

  it("let a response change its status line", async () => {
    const server = createServer((_request, response) => {
      editResponseHead(response.writeHead(200), (head) => head.replace("1.1", "1.0"));
      response.end();
    });
    assert.match(await exchange(server), /^HTTP\/1\.0 200/);
  });

  it("report and change whether a connection is kept alive", async () => {
    const server = createServer((_request, response) => {
      const wasKept = isKeptAlive(response);
      setKeptAlive(response, !wasKept);
      response.end(String(wasKept));
    });
    assert.match(await exchange(server), /Connection: close.*true$/s);
    assert.match(await exchange(server, "Connection: close\r\n"), /keep-alive.*false$/s);
  });

  it("report chunked encoding", async () => {
    const server = createServer((_request, response) => {
      response.writeHead(200);
      response.end(String(isChunked(response)));
    });
    assert.match(await exchange(server), /chunked.*true/s);
  });

  it("let a server decline an upgrade with an ordinary response", async () => {
    const server = createServer().on("upgrade", (request, socket) => {
      const response = createUpgradeResponse(request);
      if (response === undefined) socket.end();
      else response.writeHead(503).end();
    });
    const received = await exchange(server, "Connection: Upgrade\r\nUpgrade: websocket\r\n");
    assert.match(received, /^HTTP\/1\.1 503/);
  });

  it("let a caller read from a connection before the server does", async () => {
    const server = createServer((request, response) => response.end(request.method));
    assert.equal(server.listenerCount("connection"), 1);
    const accept = detachConnectionHandler(server, "connection");
    assert.equal(server.listenerCount("connection"), 0);
    server.on("connection", (socket) =>
      socket.once("data", (bytes) => {
        socket.pause().unshift(Buffer.from(bytes.toString().replace("GET", "PUT")));
        accept(socket);
        socket.resume();
      }),
    );
    assert.match(await exchange(server), /PUT$/);
  });
});
