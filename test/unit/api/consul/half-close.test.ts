import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";
import { connect as connectTls } from "node:tls";
import { type HttpServer, startHttpServer } from "../../../../src/api/consul/index.ts";
import { parseAddress } from "../../../../src/lib/platform/index.ts";
import { SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../../support/tls.ts";
import { until } from "../../../support/until.ts";
import { ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { getResponseStatus, sendRaw, splitResponses, turns } from "./wire-client.ts";

const WRITE = "PUT /v1/kv/a HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\nx";
const CHUNKED_WRITE =
  "PUT /v1/kv/a HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n";

function startBoth(backend: ScriptedBackend): Promise<HttpServer> {
  const pems = { cert: Buffer.from(SERVER_CERT), key: Buffer.from(SERVER_KEY), authorities: [] };
  const credentials = {
    ...pems,
    requiresClientCertificate: false,
    minVersion: "TLSv1.2",
    ciphers: "",
    preferOurCiphers: false,
  } as const;
  const secure = { listenAddresses: ["127.0.0.1:0"], credentials, handshakeTimeoutMs: 60_000 };
  return startHttpServer({ ...testOptions(backend), listenAddresses: ["127.0.0.1:0"], secure });
}

async function dial(server: HttpServer, protocol: string): Promise<Socket> {
  const address = parseAddress(
    (protocol === "https" ? server.secureAddresses[0] : server.addresses[0]) ?? "",
  );
  const socket =
    protocol === "https" ? connectTls({ ...address, ca: TEST_CA_CERT }) : connect(address);
  await once(socket, protocol === "https" ? "secureConnect" : "connect");
  return socket.setNoDelay();
}

describe("a client that half-closes its connection", { timeout: 120_000 }, () => {
  const packetsByName: Record<string, readonly string[]> = {
    "one write": [WRITE],
    "one chunked write": [CHUNKED_WRITE],
    "three writes in one packet": [WRITE.repeat(3)],
    "two writes in separate packets": [WRITE, WRITE],
    "four mixed writes in separate packets": [WRITE, WRITE, CHUNKED_WRITE, WRITE],
  };
  for (const protocol of ["http", "https"]) {
    for (const [name, packets] of Object.entries(packetsByName)) {
      it(`receives every response to ${name} over ${protocol}`, async () => {
        let hasClosed = false;
        // Delay each write until the server has had time to see the client's half-close.
        const backend = new ScriptedBackend({
          "KV.Apply": () =>
            until("the client has closed", () => hasClosed, 60_000, 5).then(() =>
              turns(20).then(() => true),
            ),
        });
        await using server = await startBoth(backend);
        const socket = await dial(server, protocol);
        for (const packet of packets) {
          socket.write(packet);
          await turns(20);
        }
        socket.end(() => {
          hasClosed = true;
        });
        let text = "";
        for await (const chunk of socket) text += String(chunk);
        const expected = packets.join("").split("PUT").slice(1);
        assert.deepEqual(
          splitResponses(text).map(getResponseStatus),
          expected.map(() => 200),
        );
      });
    }
  }
});

describe("the HTTPS port", () => {
  it("responds to a plain HTTP request with a 400 that explains the error", async () => {
    await using server = await startBoth(new ScriptedBackend());
    for (const method of ["GET", "PUT", "DELETE", "OPTIONS"]) {
      const { text } = await sendRaw(
        parseAddress(server.secureAddresses[0] ?? "").port,
        `${method} /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n`,
      );
      assert.equal(
        text,
        "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n",
      );
    }
  });
});
