import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { OsHostInfoProvider } from "../../../../src/lib/platform/host-info.ts";
import { RealGrpcClient } from "../../../../src/lib/platform/net/grpc-client.ts";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import { OsProcessRunner } from "../../../../src/lib/platform/process/processes.ts";
import { TailBuffer } from "../../../../src/lib/platform/process/tail-buffer.ts";
import { listenOnFreePort } from "../../../support/listening.ts";
import { captureLongTimers, LONG_TIMEOUT_MS } from "../../../support/long-timers.ts";
import {
  CLIENT_CERT,
  CLIENT_KEY,
  EXPIRED_CERT,
  EXPIRED_KEY,
  SERVER_CERT,
  SERVER_KEY,
  TEST_CA_CERT,
} from "../../../support/tls.ts";

describe("OsProcessRunner", () => {
  const processes = new OsProcessRunner();
  const run = (
    script: string,
    changes: { readonly timeoutMs?: number; readonly keepBytes?: number } = {},
  ) =>
    processes.run({
      command: ["/bin/sh", "-c", script],
      timeoutMs: 60_000,
      keepBytes: 100,
      ...changes,
    });

  it("returns the exit code, stdout and stderr", async () => {
    const { exitCode, output, timedOut } = await run("echo out; echo err >&2; exit 3");
    assert.equal(exitCode, 3);
    assert.equal(timedOut, false);
    assert.match(output.retained.toString(), /out\n/);
    assert.match(output.retained.toString(), /err\n/);
  });

  it("retains the end of the output and counts its total size", async () => {
    const { output } = await run("yes | head -c 100000", { keepBytes: 10 });
    assert.deepEqual([output.retained.toString(), output.totalBytes], ["y\ny\ny\ny\ny\n", 100_000]);
  });

  it("kills a program and its children on timeout", async (t) => {
    const expireTimeout = captureLongTimers(t);
    const began = performance.now();
    const { exitCode, timedOut, output } = await processes.run({
      command: ["/bin/sh", "-c", "sleep 600 & echo begun; sleep 600"],
      timeoutMs: LONG_TIMEOUT_MS,
      keepBytes: 100,
      onOutput: () => void setImmediate(expireTimeout),
    });
    assert.deepEqual(
      [exitCode, timedOut, output.retained.toString()],
      [undefined, true, "begun\n"],
    );
    assert(performance.now() - began < 60_000);
  });

  it("does not wait for children that keep the pipes open", async () => {
    const began = performance.now();
    const { exitCode, output } = await run("sleep 600 & echo $!; exit 0");
    process.kill(Number(output.retained.toString()), "SIGKILL");
    assert.equal(exitCode, 0);
    assert(performance.now() - began < 60_000);
  });

  it("passes stdin and environment variables", async () => {
    const { output } = await processes.run({
      command: ["/bin/sh", "-c", 'cat; printf "$WHO"'],
      env: { WHO: "me" },
      stdin: Buffer.from("in "),
      timeoutMs: 60_000,
      keepBytes: 100,
    });
    assert.equal(output.retained.toString(), "in me");
  });

  it("reports a missing program with Go's error message", async () => {
    const start = (program: string) =>
      processes.run({ command: [program], timeoutMs: 1_000, keepBytes: 1 });
    await assert.rejects(start("/nonexistent/program"), {
      message: "fork/exec /nonexistent/program: no such file or directory",
    });
    await assert.rejects(start("no-such-program"), {
      message: 'exec: "no-such-program": executable file not found in $PATH',
    });
  });
});

describe("HTTP client", () => {
  const web = new NodeOutboundHttpClient();

  it("accepts an IPv6 address without brackets, as Go's client does", async () => {
    const server = http.createServer((request, response) =>
      request.url === "/" ? response.end("six") : response.writeHead(302, { Location: "/" }).end(),
    );
    server.listen(0, "::1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    for (const path of ["/", "/moved"])
      assert.equal((await send(`http://::1:${port}${path}`)).body.retained.toString(), "six");
    server.close();
  });

  const send = (url: string, changes: object = {}) =>
    web.request({ method: "GET", url, headers: [], timeoutMs: 60_000, keepBytes: 10, ...changes });

  it("sends the method, headers and body unchanged, and retains the end of the response", async () => {
    const address = await listenOnFreePort(
      http.createServer(async (request, response) => {
        let body = "";
        for await (const chunk of request) body += String(chunk);
        response
          .writeHead(418)
          .end(
            `0123456789 ${request.method} ${request.headers.host} ${request.headers["x-a"]} ${body}`,
          );
      }),
    );
    const headers = [
      ["Host", "other"],
      ["X-A", "1"],
      ["Content-Length", "2"],
    ];
    const { status, statusText, body } = await send(`http://${address}/`, {
      method: "PUT",
      headers,
      body: Buffer.from("hi"),
      keepBytes: 15,
    });
    assert.deepEqual(
      [status, statusText, body.retained.toString(), body.totalBytes],
      [418, "I'm a Teapot", " PUT other 1 hi", 25],
    );
  });

  it("follows up to ten redirects, as Go does", async () => {
    const seen: string[] = [];
    const address = await listenOnFreePort(
      http.createServer((request, response) => {
        seen.push(`${request.method} ${request.url}`);
        if (request.url === "/end") response.end("here");
        else
          response
            .writeHead(request.url === "/same" ? 307 : 302, {
              location: request.url === "/round" ? "/round" : "/end",
            })
            .end();
      }),
    );
    assert.equal(
      (await send(`http://${address}/get`, { method: "POST" })).body.retained.toString(),
      "here",
    );
    assert.equal(
      (await send(`http://${address}/same`, { method: "POST" })).body.retained.toString(),
      "here",
    );
    assert.deepEqual(seen, ["POST /get", "GET /end", "POST /same", "POST /end"]);
    await assert.rejects(send(`http://${address}/round`), /stopped after 10 redirects/);
  });

  it("reports failures with Go's error messages", async () => {
    await assert.rejects(send("http://127.0.0.1:1/"), {
      message: 'Get "http://127.0.0.1:1/": dial tcp 127.0.0.1:1: connect: connection refused',
    });
    await assert.rejects(send("ftp://x/"), {
      message: 'Get "ftp://x/": unsupported protocol scheme "ftp"',
    });
    await assert.rejects(
      send("http://docker/x", { socketPath: "/no/such.sock" }),
      /dial unix \/no\/such\.sock: connect: no such file or directory/,
    );
    const noLocation = await listenOnFreePort(
      http.createServer((request, response) =>
        response.writeHead(Number(request.url?.slice(1))).end("here"),
      ),
    );
    await assert.rejects(send(`http://${noLocation}/302`), {
      message: `Get "http://${noLocation}/302": 302 response missing Location header`,
    });
    assert.equal((await send(`http://${noLocation}/307`)).status, 307);
    await assert.rejects(
      send(`https://${noLocation}/200`, { skipVerify: true }),
      /: (http: server gave HTTP response to HTTPS client)$/,
    );
    const silent = await listenOnFreePort(http.createServer(() => undefined));
    await assert.rejects(
      send(`http://${silent}/`, { timeoutMs: 500 }),
      /context deadline exceeded \(Client\.Timeout exceeded while awaiting headers\)/,
    );
  });
});

describe("TLS client", () => {
  const identity = {
    authorities: [Buffer.from(TEST_CA_CERT)],
    own: { cert: Buffer.from(CLIENT_CERT), key: Buffer.from(CLIENT_KEY) },
    serverName: "",
  };

  it("uses the configured CAs and client certificate for HTTPS [slow]", async () => {
    const options = { cert: SERVER_CERT, key: SERVER_KEY, ca: TEST_CA_CERT, requestCert: true };
    const address = await listenOnFreePort(
      https.createServer(options, (_, response) => void response.end("well")),
    );
    const web = new NodeOutboundHttpClient();
    const send = (changes: object) =>
      web.request({
        method: "GET",
        url: `https://${address}/`,
        headers: [],
        timeoutMs: 60_000,
        keepBytes: 10,
        ...changes,
      });

    assert.equal((await send({ identity })).body.retained.toString(), "well");
    assert.equal(
      (await send({ identity: { ...identity, serverName: "server.dc1.consul" } })).status,
      200,
    );
    await assert.rejects(
      send({ identity: { ...identity, serverName: "other" } }),
      /: x509: certificate is valid for server\.dc1\.consul, localhost, not other$/,
    );
    await assert.rejects(send({}), /certificate|handshake|alert/);
    await assert.rejects(
      send({ identity: { ...identity, authorities: [] } }),
      /: x509: certificate signed by unknown authority$/,
    );
    const { own: _shown, ...bare } = identity;
    await assert.rejects(
      send({ identity: { ...bare, own: undefined } }),
      /: (remote error: tls: certificate required|EOF)$/,
    );
  });

  it("reports certificate errors with Go's priority and messages, unless skipVerify is set [slow]", async () => {
    const web = new NodeOutboundHttpClient();
    const send = (address: string, changes: object) =>
      web.request({
        method: "GET",
        url: `https://${address}/`,
        headers: [],
        timeoutMs: 60_000,
        keepBytes: 10,
        ...changes,
      });
    const past = await listenOnFreePort(
      https.createServer(
        { cert: EXPIRED_CERT, key: EXPIRED_KEY },
        (_, response) => void response.end("past"),
      ),
    );
    const other = await listenOnFreePort(
      https.createServer(
        { cert: SERVER_CERT, key: SERVER_KEY },
        (_, response) => void response.end("well"),
      ),
    );

    await assert.rejects(
      send(past, {}),
      /: x509: certificate has expired or is not yet valid: current time \S+Z is after 2020-01-02T00:00:00Z$/,
    );
    await assert.rejects(
      send(other, { identity: { ...identity, authorities: [], serverName: "n1" } }),
      /: x509: certificate is valid for .*, not n1$/,
    );
    await assert.rejects(
      send(other, { identity: { ...identity, serverName: "10.0.0.1" } }),
      /: x509: certificate is valid for 127\.0\.0\.15, 127\.0\.0\.1, not 10/,
    );
    for (const address of [past, other])
      assert.equal((await send(address, { skipVerify: true })).status, 200);
  });

  it("connects to a TLS 1.1 server unless the minimum version is higher", async () => {
    const old = {
      cert: SERVER_CERT,
      key: SERVER_KEY,
      minVersion: "TLSv1",
      maxVersion: "TLSv1.1",
      ciphers: "DEFAULT@SECLEVEL=0",
    } as const;
    const address = await listenOnFreePort(
      https.createServer(old, (_, response) => void response.end("old")),
    );
    const web = new NodeOutboundHttpClient();
    const send = (minVersion: "TLSv1" | "TLSv1.2") =>
      web.request({
        method: "GET",
        url: `https://${address}/`,
        headers: [],
        timeoutMs: 60_000,
        keepBytes: 10,
        identity: { ...identity, minVersion },
      });

    assert.equal((await send("TLSv1")).body.retained.toString(), "old");
    await assert.rejects(send("TLSv1.2"), /: remote error: tls: protocol version not supported$/);
  });

  it("uses the configured CAs and client certificate for gRPC", async () => {
    const server = http2.createSecureServer({
      cert: SERVER_CERT,
      key: SERVER_KEY,
      ca: TEST_CA_CERT,
      requestCert: true,
    });
    server.on("stream", (stream) => {
      stream.respond(
        { ":status": 200, "content-type": "application/grpc" },
        { waitForTrailers: true },
      );
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.end(Buffer.from([0, 0, 0, 0, 0]));
    });
    const target = await listenOnFreePort(server);
    const grpc = new RealGrpcClient();
    const call = (changes: object) =>
      grpc.call({
        target,
        tls: true,
        skipVerify: false,
        method: "/x/y",
        message: new Uint8Array(),
        timeoutMs: 60_000,
        ...changes,
      });

    assert.equal((await call({ identity })).code, 0);
    assert.match(
      (await call({})).message,
      /handshake failed: x509: certificate signed by unknown authority"$/,
    );
    assert.equal(
      (await call({ skipVerify: true, identity: { ...identity, authorities: [] } })).code,
      0,
    );
  });
});

describe("TailBuffer", () => {
  it("retains the last bytes across many small chunks", () => {
    const tail = new TailBuffer(5);
    for (const letter of "abcdefghij".repeat(100)) tail.add(Buffer.from(letter));
    assert.deepEqual([tail.take().retained.toString(), tail.take().totalBytes], ["fghij", 1_000]);
  });
});

describe("OsHostInfoProvider", () => {
  it("reports the fields of Consul's agent/host", async () => {
    const report = await new OsHostInfoProvider().report();
    assert.deepEqual(Object.keys(report), [
      "Memory",
      "CPU",
      "Host",
      "Disk",
      "CollectionTime",
      "Errors",
    ]);
    assert.equal(report["Errors"], null);
  });
});
