import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { until } from "../../../support/until.ts";
import { get, put, start } from "./started.ts";
import {
  getResponseBody,
  getResponseStatus,
  openIdleConnection,
  sendRaw,
  splitResponses,
} from "./wire-client.ts";

async function putBytes(port: number, path: string, body: Buffer): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: "PUT", body });
  return `${response.status} ${await response.text()}`;
}

describe("request bodies", () => {
  it("rejects a registration that is not plain UTF-8, and names the cause", async () => {
    const { port, backend } = await start();
    const text = '{"Node": "Café", "Name": "Café", "Address": "a"}';
    for (const path of ["/v1/agent/service/register", "/v1/catalog/register"])
      for (const [body, cause] of [
        [Buffer.from(text, "latin1"), /^400 .*not valid UTF-8 .*Windows code page/],
        [Buffer.from(text.padEnd(100_000), "latin1"), /^400 .*not valid UTF-8/],
        [Buffer.from(`\ufeff${text}`), /^400 .*invalid character 'ï' .*UTF-8 byte order mark/],
        [Buffer.from(`\ufeff${text}`, "utf16le"), /^400 .*UTF-16LE byte order mark/],
      ] as const)
        assert.match(await putBytes(port, path, body), cause);
    assert.deepEqual(backend.asked, []);
  });

  it("decodes a check's update whose output is not UTF-8", async () => {
    const { port } = await start();
    const body = Buffer.from('{"Status": "odd", "Output": "Café"}', "latin1");
    assert.match(await putBytes(port, "/v1/agent/check/update/a", body), /Invalid check status/);
  });

  it("rejects a KV value whose Content-Length exceeds limits.kv_max_value_size", async () => {
    const { port, backend } = await start({}, { kvMaxValueBytes: 10 });
    const response = await put(port, "/v1/kv/a", "12345678901");
    assert.equal(getResponseStatus(response), 413);
    assert.equal(
      getResponseBody(response),
      "Request body(11 bytes) too large, max size: 10 bytes. See https://www.consul.io/docs/agent/options.html#kv_max_value_size.",
    );
    assert.equal(getResponseStatus(await put(port, "/v1/kv/a", "1234567890")), 200);
    assert.equal(backend.asked.length, 1);
  });

  it("applies a higher limit to chunked KV values", async () => {
    const { port, backend } = await start({}, { kvMaxValueBytes: 10 });
    const chunked = (size: number) =>
      sendRaw(
        port,
        `PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n${size.toString(16)}\r\n${"v".repeat(size)}\r\n0\r\n\r\n`,
      );
    assert.deepEqual(
      [getResponseStatus((await chunked(11)).text), getResponseStatus((await chunked(100)).text)],
      [200, 413],
    );
    assert.equal(backend.asked.length, 1);
  });

  it("serves other clients while a body is incomplete", async () => {
    const { port } = await start();
    const half = await openIdleConnection(port);
    half.write("PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\nhalf");
    assert.equal(getResponseStatus(await get(port, "/v1/status/leader")), 200);
    half.destroy();
  });

  it("streams a snapshot restore to the backend", async () => {
    const { port, backend } = await start();
    assert.equal(getResponseStatus(await put(port, "/v1/snapshot", "x".repeat(200_000))), 200);
    assert.equal(backend.restored, 200_000);
  });

  it("drains the body of a failed restore so that the client receives the error", async () => {
    const { port, backend } = await start();
    backend.restoreSnapshot = async ({ body }) => {
      for await (const _ of body) throw new KvorumError("internal", "not a snapshot");
    };
    const restore = `PUT /v1/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: 2000000\r\n\r\n${"x".repeat(2_000_000)}`;
    const { text } = await sendRaw(
      port,
      `${restore}GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n`,
      (received) => splitResponses(received).length === 2,
    );
    assert.deepEqual(splitResponses(text).map(getResponseStatus), [500, 200]);
    assert.equal(getResponseBody(splitResponses(text)[0] ?? ""), "not a snapshot");
  });

  it("responds and logs the request when a restore fails mid-stream", async () => {
    const { port, backend, log } = await start();
    backend.restoreSnapshot = async ({ body }) => {
      const chunks = body[Symbol.asyncIterator]();
      await chunks.next();
      // Call `throw` on the iterator, as a wrapping stream does when it fails.
      await chunks.throw?.(new KvorumError("internal", "not a snapshot"));
    };
    const lines: string[] = [];
    using _listening = log.listen("debug", ({ message }) => lines.push(message));
    const response = await put(port, "/v1/snapshot", "x".repeat(2_000_000));
    assert.deepEqual(
      [getResponseStatus(response), getResponseBody(response)],
      [500, "not a snapshot"],
    );
    await until("the request is logged", () => lines.includes("Request finished"));
  });

  it("sends 100 Continue only if the body will be read", async () => {
    const { port } = await start({}, { kvMaxValueBytes: 10 });
    const requested = (length: number, body: string, responses: number) =>
      sendRaw(
        port,
        `PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\nExpect: 100-continue\r\n\r\n${body}`,
        (received) => splitResponses(received).length === responses,
      );
    const taken = await requested(3, "xyz", 2);
    assert.deepEqual(
      [splitResponses(taken.text).map(getResponseStatus), taken.closed],
      [[100, 200], false],
    );
    const refused = await requested(11, "", 1);
    assert.deepEqual(
      [splitResponses(refused.text).map(getResponseStatus), refused.closed],
      [[413], true],
    );
  });
});
