import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import type { Route } from "../../../../src/api/consul/route.ts";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { get, start } from "./started.ts";
import {
  getResponseHeader,
  getResponseStatus,
  sendRaw,
  splitResponses,
  stripDateHeader,
} from "./wire-client.ts";

const BODIES: Readonly<Record<string, string>> = {
  "/v1/txn": '[{"KV":{"Verb":"get","Key":"k"}}]',
  "/v1/catalog/register": '{"Node":"n","Address":"10.0.0.1"}',
  "/v1/snapshot": "archive",
  "/v1/kv/*key": "value",
};

async function sendThroughKoa(port: number, request: string): Promise<string> {
  // The fast path does not support this header.
  return (await sendRaw(port, request.replace("\r\n", "\r\nTE: trailers\r\n"))).text;
}

function decodeHeader(response: string, name: string): string {
  return Buffer.from(getResponseHeader(response, name) ?? "", "latin1").toString();
}

describe("the fast path and Koa", () => {
  let port = 0;
  before(async () => {
    ({ port } = await start({}, { responseHeaders: { "X-Site": "Kraków – Łódź" } }));
  });

  for (const route of HTTP_API_ROUTES.filter((one) => !one.path.endsWith("/monitor"))) {
    for (const headers of ["", "Accept-Encoding: gzip\r\n"]) {
      it(`send identical ${headers === "" ? "responses" : "compressed responses"} for ${route.method} ${route.path}`, async () => {
        const request = requestFor(route, headers);
        const [{ text }, fromKoa] = await Promise.all([
          sendRaw(port, request),
          sendThroughKoa(port, request),
        ]);
        assert.equal(
          decodeHeader(text, "x-site"),
          "Kraków – Łódź",
          "the request reached an API route",
        );
        assert.equal(stripDateHeader(fromKoa), stripDateHeader(text));
        assert.equal(splitResponses(text).length, 1);
      });
    }
  }

  const statuses = {
    "/v1/nope": 404,
    "/V1/kv/a": 404,
    "/v1/status/leader/": 404,
    "/v1/kv": 301,
    "/v1//kv/a": 301,
    "/v1/kv/a?%zz": 500,
  };
  for (const [target, status] of Object.entries(statuses)) {
    it(`respond to ${target} with ${status}`, async () =>
      assert.equal(getResponseStatus(await get(port, target)), status));
  }

  for (const target of [
    "/v1/kv/%01",
    "/v1/kv/%0a",
    "/v1/kv/%ff%fe?keys",
    "/v1/kv/a%2Fb%20c",
    "/v1/%6bv/%25",
    "http://h:1/v1/kv/a",
  ]) {
    it(`send the same bytes for ${target}`, async () => {
      const fromKoa = await sendThroughKoa(port, `GET ${target} HTTP/1.1\r\nHost: x\r\n\r\n`);
      assert.equal(decodeHeader(fromKoa, "x-site"), "Kraków – Łódź");
      assert.equal(stripDateHeader(fromKoa), stripDateHeader(await get(port, target)));
    });
  }

  for (const [value, expected = value] of [
    ["Zürich"],
    ["Łódź 🙂"],
    ["a\r\nX-Other: b\0c", "a  X-Other: b c"],
  ] as const) {
    it(`encode the configured header value ${JSON.stringify(value)} as UTF-8 on one line`, async () => {
      const server = await start({}, { responseHeaders: { "Content-Disposition": value } });
      const requests = [
        "GET /v1/kv/a",
        "GET /v1/kv/a?index=%C5%81",
        "GET /v1/kv/a?%zz",
        "HEAD /v1/kv/a",
        "GET /v1/snapshot",
        "ODD /v1/kv/a",
      ];
      for (const line of requests) {
        const { text } = await sendRaw(
          server.port,
          `${line} HTTP/1.1\r\nHost: x\r\n\r\n`,
          (received) => received.includes("\r\n\r\n"),
        );
        assert.equal(decodeHeader(text, "content-disposition"), expected, line);
      }
    });
  }

  it("send a Connection header only if it differs from the protocol default, as Go does", async () => {
    const requested = (version: string, header: string) =>
      sendRaw(port, `GET /v1/status/leader HTTP/${version}\r\nHost: x\r\n${header}\r\n`);
    const retained = await requested("1.1", "");
    assert.deepEqual(
      [retained.closed, getResponseHeader(retained.text, "connection")],
      [false, undefined],
    );
    const ended = await requested("1.1", "Connection: close\r\n");
    assert.deepEqual([ended.closed, getResponseHeader(ended.text, "connection")], [true, "close"]);
    const old = await requested("1.0", "");
    assert.deepEqual([old.closed, old.text.slice(0, 12)], [true, "HTTP/1.0 200"]);
    const oldRetained = await requested("1.0", "Connection: keep-alive\r\n");
    assert.deepEqual(
      [oldRetained.closed, getResponseHeader(oldRetained.text, "connection")],
      [false, "keep-alive"],
    );
  });
});

function requestFor(route: Route, headers: string): string {
  const method = route.method === "*" ? "POST" : route.method;
  const path = route.path.replace(/\*.+$/, "some/name");
  const body = route.body === undefined ? "" : (BODIES[route.path] ?? "{}");
  return `${method} ${path} HTTP/1.1\r\nHost: x\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
}
