import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createConnection, type Socket } from "node:net";
import { after, before, describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { getProgramFamily, PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const HTTP = 8500;
const RPC = 8300;
/**
 * Number of concurrent idle connections. Each process may be limited to 20,000 file descriptors or
 * fewer.
 */
const IDLE_CONNECTIONS = 5_000;

describe("a server under hostile input", { timeout: 400_000 }, () => {
  let cluster: Cluster;
  let server: ServerProcess;
  before(async () => {
    cluster = await Cluster.form({
      servers: 1,
      config: { limits: { http_max_conns_per_client: 8_000, rpc_max_conns_per_client: 8_000 } },
    });
    server = await cluster.leader();
    await server.api.put("alive", "yes");
  });
  after(() => cluster[Symbol.asyncDispose]());

  const itSurvives = (name: string, run: () => Promise<void>): void => {
    it(name, async () => {
      const { pid } = server.process;
      await run();
      assert(server.running, `the server is still running\n${server.logTail()}`);
      assert.equal(server.process.pid, pid);
      assert.equal(await server.api.get("alive"), "yes");
      assert.equal(await server.api.put("alive", "yes"), true);
    });
  };

  // Status codes match Consul 1.8.7, including the odd ones.
  const statuses: readonly (readonly [
    string,
    string,
    string,
    string | Buffer | undefined,
    number,
  ])[] = [
    ["a value above 512 KiB", "PUT", "/v1/kv/large", Buffer.alloc(512 * 1024 + 1, 120), 413],
    ["a transaction with invalid JSON", "PUT", "/v1/txn", "{", 400],
    [
      "a transaction with an unknown verb",
      "PUT",
      "/v1/txn",
      '[{"KV":{"Verb":"dance","Key":"a"}}]',
      409,
    ],
    ["a session with invalid JSON", "PUT", "/v1/session/create", "]", 400],
    ["an invalid wait time", "GET", "/v1/kv/alive?index=1&wait=a-while", undefined, 400],
    ["a negative index", "GET", "/v1/kv/alive?index=-1", undefined, 400],
    ["non-numeric flags", "PUT", "/v1/kv/alive?flags=many", "x", 500],
    ["a non-numeric cas", "PUT", "/v1/kv/alive?cas=never", "x", 500],
    ["an unsupported method", "PATCH", "/v1/kv/alive", undefined, 405],
    ["an unknown path", "GET", "/v1/nothing/here", undefined, 404],
    ["both stale and consistent", "GET", "/v1/kv/alive?stale&consistent", undefined, 400],
    ["an invalid snapshot", "PUT", "/v1/snapshot", "nonsense", 500],
  ];
  for (const [name, method, path, body, status] of statuses) {
    itSurvives(`returns ${status} for ${name} and keeps running`, async () => {
      const response = await server.api.request(method, path, body === undefined ? {} : { body });
      assert.equal(response.status, status, response.body.toString());
      assert(status === 404 || response.body.length > 0, "the response explains the error");
    });
  }

  itSurvives("survives malformed requests on the HTTP port", async () => {
    const broken = [
      "\r\n\r\n",
      "GET\r\n\r\n",
      "GET / HTTP/9.9\r\n\r\n",
      `GET /${"a".repeat(100_000)} HTTP/1.1\r\n\r\n`,
      `GET / HTTP/1.1\r\nX: ${"b".repeat(200_000)}\r\n\r\n`,
    ];
    const chunked = "PUT /v1/kv/c HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n";
    const lengths = [
      "Content-Length: -1",
      "Content-Length: 99999999999999999999",
      "Content-Length: 1\r\nContent-Length: 2",
      "Transfer-Encoding: chunked\r\nContent-Length: 5",
    ];
    const puts = lengths.map(
      (length) => `PUT /v1/kv/c HTTP/1.1\r\nHost: x\r\n${length}\r\n\r\nhello`,
    );
    for (const text of [...broken, chunked, ...puts])
      await sendRaw(server, HTTP, Buffer.from(text));
    for (let n = 0; n < 20; n++) await sendRaw(server, HTTP, randomBytes(1_000));
  });

  itSurvives("survives incomplete and slow requests", async () => {
    const sockets = await Promise.all(Array.from({ length: 50 }, () => connect(server, HTTP)));
    for (const [at, socket] of sockets.entries())
      socket.write(
        at % 2 === 0
          ? "PUT /v1/kv/half HTTP/1.1\r\nHost: x\r\nContent-Le"
          : "PUT /v1/kv/half HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\nabc",
      );
    await waitUntilRead(server);
    for (const [at, socket] of sockets.entries()) if (at % 3 === 0) socket.destroy();
    assert.equal(await server.api.get("half"), undefined);
    for (const socket of sockets) socket.destroy();
  });

  itSurvives("survives a client that never reads its large responses", async () => {
    await server.api.put("big", Buffer.alloc(500_000, 97));
    const sockets = await Promise.all(Array.from({ length: 20 }, () => connect(server, HTTP)));
    for (const socket of sockets) {
      socket.pause();
      socket.write("GET /v1/kv/big HTTP/1.1\r\nHost: x\r\n\r\n".repeat(20));
    }
    await waitUntilRead(server);
    for (const socket of sockets) socket.destroy();
  });

  itSurvives("responds to pipelined requests in order", async () => {
    const socket = await connect(server, HTTP);
    let text = "";
    socket.on("data", (bytes) => {
      text += bytes.toString("latin1");
    });
    const puts = Array.from(
      { length: 20 },
      (_, n) => `PUT /v1/kv/piped/${n} HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n${n % 10}`,
    );
    const gets = Array.from(
      { length: 20 },
      (_, n) => `GET /v1/kv/piped/${n}?raw HTTP/1.1\r\nHost: x\r\n\r\n`,
    );
    socket.write([...puts, ...gets].join(""));
    await until("40 responses arrive", () => text.split("HTTP/1.1 200 OK").length === 41);
    const bodies = text
      .split("HTTP/1.1 200 OK")
      .slice(21)
      .map((response) => response.split("\r\n\r\n")[1]);
    assert.deepEqual(
      bodies,
      Array.from({ length: 20 }, (_, n) => String(n % 10)),
    );
    socket.destroy();
  });

  itSurvives(`keeps serving while ${IDLE_CONNECTIONS} connections are idle`, async () => {
    const sockets: Socket[] = [];
    while (sockets.length < IDLE_CONNECTIONS)
      sockets.push(
        ...(await Promise.all(Array.from({ length: 100 }, () => connect(server, HTTP)))),
      );
    assert.equal(await server.api.put("alive", "yes"), true);
    for (const socket of sockets) socket.destroy();
  });

  itSurvives("survives garbage, idle connections and floods on the RPC port", async () => {
    for (let n = 0; n < 30; n++) await sendRaw(server, RPC, randomBytes(2_000));
    await sendRaw(server, RPC, Buffer.alloc(100_000, 0xff));
    await sendRaw(server, RPC, Buffer.alloc(100_000, 0));
    await sendRaw(server, RPC, Buffer.from("GET / HTTP/1.1\r\n\r\n"));
    // Send each protocol byte that Consul servers accept, followed by an implausibly large length.
    for (let first = 0; first < 10; first++)
      await sendRaw(
        server,
        RPC,
        Buffer.concat([Buffer.from([first, 0xff, 0xff, 0xff, 0xff]), randomBytes(64)]),
      );
    const idle = await Promise.all(Array.from({ length: 200 }, () => connect(server, RPC)));
    assert.equal(await server.api.put("alive", "yes"), true);
    for (const socket of idle) socket.destroy();
  });

  itSurvives("frees the memory of disconnected clients", async () => {
    if (getProgramFamily(PROGRAM) === "consul") return;
    const before = server.process.memory();
    for (let round = 0; round < 20; round++) {
      const sockets = await Promise.all(Array.from({ length: 200 }, () => connect(server, HTTP)));
      for (const socket of sockets)
        socket.write("GET /v1/kv/alive?index=1000000000&wait=10m HTTP/1.1\r\nHost: x\r\n\r\n");
      await waitUntilRead(server);
      for (const socket of sockets) socket.destroy();
    }
    await until(
      "4,000 abandoned blocking queries use less than 150 MB",
      () => (server.process.memory() - before) / 2 ** 20 < 150,
    );
  });
});

function connect(server: ServerProcess, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host: server.address, port });
    socket.once("error", reject);
    socket.once("connect", () => {
      socket.off("error", reject);
      socket.on("error", () => undefined); // the server may legitimately reset the connection
      resolve(socket);
    });
  });
}

/** Sends raw bytes and waits until the server has read them. */
async function sendRaw(server: ServerProcess, port: number, bytes: Uint8Array): Promise<void> {
  const socket = await connect(server, port);
  socket.resume();
  await new Promise((resolve) => socket.write(bytes, resolve));
  await waitUntilRead(server);
  socket.destroy();
}

/**
 * Waits until the server has read all data sent so far. It makes several sequential requests,
 * because the server polls every socket between two responses.
 */
async function waitUntilRead(server: ServerProcess): Promise<void> {
  for (let n = 0; n < 5; n++) assert.equal(await server.api.get("alive"), "yes");
}
