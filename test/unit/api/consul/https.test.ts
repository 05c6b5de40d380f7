import assert from "node:assert/strict";
import { connect as connectPlainly } from "node:net";
import { describe, it } from "node:test";
import { connect } from "node:tls";
import { Client, type TlsClientOptions } from "../../../../src/api/client/index.ts";
import {
  type HttpServer,
  type HttpsCredentials,
  startHttpServer,
} from "../../../../src/api/consul/index.ts";
import { parseAddress } from "../../../../src/lib/platform/index.ts";
import {
  CLIENT_CERT,
  CLIENT_KEY,
  SERVER_CERT,
  SERVER_KEY,
  TEST_CA_CERT,
} from "../../../support/tls.ts";
import { ScriptedBackend, testOptions } from "./scripted-backend.ts";

const CREDENTIALS: HttpsCredentials = {
  cert: Buffer.from(SERVER_CERT),
  key: Buffer.from(SERVER_KEY),
  authorities: [Buffer.from(TEST_CA_CERT)],
  requiresClientCertificate: false,
  minVersion: "TLSv1.2",
  ciphers: "",
  preferOurCiphers: false,
};
const TRUSTING: TlsClientOptions = { authorities: [Buffer.from(TEST_CA_CERT)] };
const WITH_CLIENT_CERT: TlsClientOptions = {
  ...TRUSTING,
  cert: Buffer.from(CLIENT_CERT),
  key: Buffer.from(CLIENT_KEY),
};

function start(
  changes: Partial<HttpsCredentials> = {},
  handshakeTimeoutMs = 60_000,
): Promise<HttpServer> {
  const secure = {
    listenAddresses: ["127.0.0.1:0"],
    credentials: { ...CREDENTIALS, ...changes },
    handshakeTimeoutMs,
  };
  return startHttpServer({ ...testOptions(new ScriptedBackend()), listenAddresses: [], secure });
}

async function getLeader(
  { secureAddresses: [address = ""] }: HttpServer,
  tls: TlsClientOptions,
): Promise<string> {
  using client = new Client({ address: `https://${address}`, tls });
  const { status, body } = await client.call("GET", "/v1/status/leader", { timeoutMs: 60_000 });
  return `${status} ${body.toString()}`;
}

describe("the HTTPS listener", () => {
  it("responds like the HTTP listener, on both the fast path and node:http", async () => {
    await using server = await start();
    const plain = await startHttpServer({
      ...testOptions(new ScriptedBackend()),
      listenAddresses: ["127.0.0.1:0"],
    });
    using secret = new Client({ address: `https://${server.secureAddresses[0]}`, tls: TRUSTING });
    using open = new Client({ address: plain.addresses[0] ?? "" });
    for (const path of [
      "/v1/kv/a",
      "/v1/status/leader",
      "/v1/catalog/nodes",
      "/v1/nothing",
      "/ui/",
    ]) {
      const [ours, theirs] = await Promise.all(
        [secret, open].map((client) => client.call("GET", path)),
      );
      assert.equal(ours?.status, theirs?.status, path);
      assert.deepEqual(ours?.body, theirs?.body, path);
    }
    await plain[Symbol.asyncDispose]();
  });

  it("passes verification only for clients that trust its CA and use a matching name [slow]", async () => {
    await using server = await start();
    await assert.rejects(getLeader(server, { authorities: [] }), {
      message: /x509: certificate signed by unknown authority$/,
    });
    await assert.rejects(getLeader(server, { ...TRUSTING, serverName: "other" }), {
      message: /x509: certificate is valid for .*localhost.*, not other$/,
    });
    assert.match(
      await getLeader(server, { ...TRUSTING, serverName: "server.dc1.consul" }),
      /^200 /,
    );
    assert.match(await getLeader(server, { authorities: [], skipVerify: true }), /^200 /);
  });

  it("rejects clients without a certificate if verify_incoming_https is set", async () => {
    await using server = await start({ requiresClientCertificate: true });
    await assert.rejects(getLeader(server, TRUSTING), { code: "unavailable" });
    assert.match(await getLeader(server, WITH_CLIENT_CERT), /^200 /);
  });

  it("trusts a configured non-root certificate, including after a reload", async () => {
    const authorities = [Buffer.from(CLIENT_CERT)];
    const itself = { ...WITH_CLIENT_CERT, authorities: [Buffer.from(SERVER_CERT)] };
    await using server = await start({ requiresClientCertificate: true, authorities });
    assert.match(await getLeader(server, itself), /^200 /);

    server.changeCredentials({ ...CREDENTIALS, requiresClientCertificate: true, authorities });
    assert.match(await getLeader(server, itself), /^200 /);
  });

  it("accepts TLS 1.0 only if tls_min_version allows it", async () => {
    for (const [minVersion, negotiated] of [
      ["TLSv1", "TLSv1"],
      ["TLSv1.2", undefined],
    ] as const) {
      await using server = await start({ minVersion });
      const { host, port } = parseAddress(server.secureAddresses[0] ?? "");
      const socket = connect({
        host,
        port,
        minVersion: "TLSv1",
        maxVersion: "TLSv1",
        ciphers: "DEFAULT:@SECLEVEL=0",
        rejectUnauthorized: false,
      });
      const version = await new Promise((resolve) =>
        socket
          .once("secureConnect", () => resolve(socket.getProtocol()))
          .once("error", () => resolve(undefined)),
      );
      socket.destroy();
      assert.equal(version, negotiated);
    }
  });

  it("closes connections that exceed limits.https_handshake_timeout or do not use TLS", async () => {
    await using server = await start({}, 1_000);
    const [host = "", port = ""] = (server.secureAddresses[0] ?? "").split(":");
    const closed = (text: string): Promise<void> =>
      new Promise((done) => {
        const socket = connectPlainly({ host, port: Number(port) }, () => socket.write(text));
        // Ignore the error, because a close event always follows it.
        socket.on("error", () => undefined);
        socket.on("close", () => done());
        socket.resume();
      });
    await Promise.all([closed(""), closed("GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n")]);
  });

  it("reloads credentials and keeps the old ones if the new ones are invalid", async () => {
    await using server = await start();
    assert.throws(
      () => server.changeCredentials({ ...CREDENTIALS, key: Buffer.from(CLIENT_KEY) }),
      {
        code: "config",
        message: /^Failed to load cert\/key pair: /,
      },
    );
    assert.match(await getLeader(server, TRUSTING), /^200 /);
    server.changeCredentials({
      ...CREDENTIALS,
      cert: Buffer.from(CLIENT_CERT),
      key: Buffer.from(CLIENT_KEY),
    });
    assert.match(
      await getLeader(server, { ...TRUSTING, serverName: "client.dc1.consul" }),
      /^200 /,
    );
  });

  it("fails to start if the key does not match the certificate", async () => {
    await assert.rejects(start({ key: Buffer.from(CLIENT_KEY) }), {
      code: "config",
      message: /^Failed to load cert\/key pair: /,
    });
  });
});
