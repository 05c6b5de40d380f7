import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { gunzipSync } from "node:zlib";
import { startHttpServer } from "../../../../src/api/consul/index.ts";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { CancelledError, KvorumError, NoLeaderError } from "../../../../src/lib/util/errors.ts";
import type { MethodRequest } from "../../../../src/model/index.ts";
import { ENTRY, META, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { get, put, start } from "./started.ts";
import {
  getResponseBody,
  getResponseHeader,
  getResponseStatus,
  openIdleConnection,
  sendRaw,
} from "./wire-client.ts";
// The web UI is served from dist/, which this import makes the runner build.
import "../../../support/programs.ts";

describe("startHttpServer", () => {
  it("reports its bound addresses and releases them on close", async () => {
    const first = await startHttpServer({
      ...testOptions(new ScriptedBackend()),
      listenAddresses: ["127.0.0.1:0"],
    });
    const address = first.addresses[0] ?? "";
    await assert.rejects(
      startHttpServer({ ...testOptions(new ScriptedBackend()), listenAddresses: [address] }),
      (error: KvorumError) => error.code === "unavailable",
    );
    await first[Symbol.asyncDispose]();
    const second = await startHttpServer({
      ...testOptions(new ScriptedBackend()),
      listenAddresses: [address],
    });
    await second[Symbol.asyncDispose]();
  });

  it("indents JSON with ?pretty, and always with -dev", async () => {
    const { port } = await start();
    assert.equal(getResponseBody(await get(port, "/v1/status/peers")), '["10.0.0.1:8300"]');
    assert.equal(
      getResponseBody(await get(port, "/v1/status/peers?pretty=0")),
      '[\n    "10.0.0.1:8300"\n]\n',
    );
    const dev = await start({}, { alwaysPretty: true });
    assert.equal(
      getResponseBody(await get(dev.port, "/v1/status/peers")),
      '[\n    "10.0.0.1:8300"\n]\n',
    );
  });

  it("adds the configured headers only to API responses", async () => {
    const { port } = await start({}, { responseHeaders: { "X-Kit": "yes" } });
    for (const target of ["/v1/kv/a", "/v1/kv/a?index=x", "/v1/kv/"])
      assert.equal(getResponseHeader(await get(port, target), "x-kit"), "yes");
    assert.equal(getResponseHeader(await get(port, "/v1/nope"), "x-kit"), undefined);
  });

  it("replaces line breaks in a route's header value with spaces", async () => {
    const index = { toString: () => "1\r\n2" } as unknown as number;
    const { port } = await start({
      "KV.Get": () => ({ value: undefined, meta: { ...META, index } }),
    });
    for (const headers of ["", "Expect: 100-continue\r\n"])
      assert.equal(
        getResponseHeader(await get(port, "/v1/kv/a", headers), "x-consul-index"),
        "1  2",
      );
  });

  it("preserves percent-encoded characters in a key, but redirects a path with // or .. segments", async () => {
    const { port, backend } = await start();
    const names = [
      "/settings/colour",
      "http://shop.example/health",
      "../a/./b",
      "node-7:9100\u2028job=metrics",
      "opening\u00a0hours",
      "line\n",
    ];
    for (const name of names) {
      const target = `/v1/kv/${encodeURIComponent(name).replaceAll(".", "%2E")}`;
      assert.equal(
        getResponseStatus(
          (await sendRaw(port, `DELETE ${target} HTTP/1.1\r\nHost: x\r\n\r\n`)).text,
        ),
        200,
        target,
      );
      const requested = backend.asked.at(-1)?.request as MethodRequest<"KV.Apply"> | undefined;
      assert.deepEqual(requested?.write, { verb: "delete", key: utf8ToByteString(name) });
    }
    for (const [target, location] of [
      ["/v1/kv//a%2F%2Fb", "/v1/kv/a%2F%2Fb"],
      ["/v1/kv/a/../b c", "/v1/kv/b%20c"],
      ["/v1/%2E%2E/v1/kv/a", "/v1/kv/a"],
    ] as const) {
      const moved = await get(port, target.replace(" ", "%20"));
      assert.deepEqual(
        [getResponseStatus(moved), getResponseHeader(moved, "location")],
        [301, location],
      );
    }
  });

  it("rejects writing a key with a control character unless the filter is disabled", async () => {
    const { port } = await start();
    const refused = await put(port, "/v1/kv/caf%C3%A9%0D", "x");
    const text =
      "Invalid key name: control character U+000D after 5 bytes. disable_http_unprintable_char_filter allows it";
    assert.deepEqual([getResponseStatus(refused), getResponseBody(refused)], [400, text]);
    const open = await start({}, { disableUnprintableCharFilter: true });
    assert.equal(getResponseStatus(await put(open.port, "/v1/kv/a%0D", "x")), 200);
  });

  it("blocks endpoints by prefix (http_config.block_endpoints)", async () => {
    const { port } = await start({}, { blockEndpoints: ["/v1/agent"] });
    const response = await get(port, "/v1/agent/self");
    assert.deepEqual(
      [getResponseStatus(response), getResponseBody(response)],
      [403, "Endpoint is blocked by agent configuration"],
    );
  });

  it("blocks the expiry route of a blocked key", async () => {
    const { port } = await start({}, { blockEndpoints: ["/v1/kv/secret"] });
    assert.equal(getResponseStatus(await put(port, "/v1/expiry/kv/secret", "x")), 403);
  });

  it("restricts writes to http_config.allow_write_http_from", async () => {
    const { port, backend } = await start({}, { allowWriteHttpFrom: ["10.0.0.0/8"] });
    assert.deepEqual(
      [
        getResponseStatus(await put(port, "/v1/kv/a", "x")),
        getResponseStatus(await get(port, "/v1/kv/a")),
      ],
      [403, 200],
    );
    assert.deepEqual(
      backend.asked.map((one) => one.method),
      ["KV.Get"],
    );
    const home = await start({}, { allowWriteHttpFrom: ["127.0.0.0/8"] });
    assert.equal(getResponseStatus(await put(home.port, "/v1/kv/a", "x")), 200);
  });

  it("fails to start with an invalid CIDR block", async () => {
    await assert.rejects(
      start({}, { allowWriteHttpFrom: ["10.0.0.0/99"] }),
      (error: KvorumError) => error.code === "config",
    );
  });

  it("prefers the query token, then X-Consul-Token, then the bearer token", async () => {
    const { port, backend } = await start();
    await get(port, "/v1/kv/a?token=q", "X-Consul-Token: h\r\nAuthorization: Bearer b\r\n");
    await get(port, "/v1/kv/a", "X-Consul-Token: h\r\nAuthorization: Bearer b\r\n");
    await get(port, "/v1/kv/a", "Authorization: bearer b\r\n");
    assert.deepEqual(
      backend.asked.map((one) => (one.request as { options: { token: string } }).options.token),
      ["q", "h", "b"],
    );
  });
});

describe("reads", () => {
  it("use default options and treat the agent's datacenter as local", async () => {
    const { port, backend } = await start();
    await get(port, "/v1/kv/a?dc=dc1");
    assert.deepEqual(backend.asked[0]?.request, {
      key: "a",
      options: {
        datacenter: "",
        token: "",
        consistency: "default",
        maxStaleMs: undefined,
        minIndex: 0,
        maxWaitMs: 300_000,
        filter: "",
      },
    });
  });

  it("cap the wait time and clamp an index above 2^53", async () => {
    const { port, backend } = await start();
    await get(port, "/v1/kv/a?index=18446744073709551615&wait=24h");
    const [first] = backend.asked as {
      request: { options: { minIndex: number; maxWaitMs: number } };
    }[];
    assert.deepEqual(
      [first?.request.options.minIndex, first?.request.options.maxWaitMs],
      [Number.MAX_SAFE_INTEGER, 600_000],
    );
  });

  it("are canceled in the backend when a blocked client disconnects", async () => {
    let gone = 0;
    let held: (() => void) | undefined;
    const waiting = new Promise<void>((resolve) => (held = resolve));
    const left = new Promise<void>((resolve) => {
      void start({
        "KV.Get": (_request, onCancel) => {
          onCancel?.(() => {
            gone++;
            resolve();
          });
          held?.();
          return new Promise(() => undefined);
        },
      }).then(async ({ port }) => {
        const socket = await openIdleConnection(port);
        socket.write("GET /v1/kv/a?index=5&wait=5m HTTP/1.1\r\nHost: x\r\n\r\n");
        await waiting;
        socket.resetAndDestroy();
      });
    });
    await left;
    assert.equal(gone, 1);
  });

  it("set X-Consul-Index to 1 and X-Consul-KnownLeader to false on failure, except for KV reads", async () => {
    const fail = () => {
      throw new NoLeaderError();
    };
    const { port } = await start({ "KV.Get": fail, "Catalog.Nodes": fail, "Session.List": fail });
    const nodes = await get(port, "/v1/catalog/nodes");
    assert.deepEqual(
      [
        getResponseStatus(nodes),
        getResponseBody(nodes),
        getResponseHeader(nodes, "x-consul-index"),
        getResponseHeader(nodes, "x-consul-knownleader"),
      ],
      [500, "No cluster leader", "1", "false"],
    );
    assert.equal(getResponseHeader(await get(port, "/v1/session/list"), "x-consul-index"), "1");
    assert.equal(getResponseHeader(await get(port, "/v1/kv/a"), "x-consul-index"), undefined);
  });

  it("set X-Consul-Effective-Consistency on the same endpoints as Consul", async () => {
    const { port } = await start();
    assert.equal(
      getResponseHeader(
        await get(port, "/v1/catalog/nodes?consistent"),
        "x-consul-effective-consistency",
      ),
      "consistent",
    );
    assert.equal(
      getResponseHeader(
        await get(port, "/v1/health/state/any?stale"),
        "x-consul-effective-consistency",
      ),
      "stale",
    );
    assert.equal(
      getResponseHeader(await get(port, "/v1/kv/a?stale"), "x-consul-effective-consistency"),
      undefined,
    );
  });

  it("report index 0 as 1", async () => {
    const { port } = await start({
      "KV.Get": () => ({ value: undefined, meta: { ...META, index: 0 } }),
    });
    assert.equal(getResponseHeader(await get(port, "/v1/kv/a"), "x-consul-index"), "1");
  });
});

describe("responses", () => {
  it("are compressed at any size if the client accepts gzip", async () => {
    const value = { ...ENTRY, value: "v".repeat(100_000) as typeof ENTRY.value };
    const { port } = await start({ "KV.Get": () => ({ value, meta: META }) });
    for (const target of ["/v1/kv/a?raw", "/v1/status/leader", "/v1/kv/a?index=x"]) {
      const response = await get(port, target, "Accept-Encoding: gzip\r\n");
      assert.equal(getResponseHeader(response, "content-encoding"), "gzip");
      const plain = gunzipSync(Buffer.from(getResponseBody(response), "latin1")).toString("latin1");
      assert.equal(plain, getResponseBody(await get(port, target)));
    }
  });

  it("report an unexpected error as a 500 without affecting other requests", async () => {
    const { port } = await start({
      "Status.Leader": () => {
        throw new TypeError("oops");
      },
    });
    const response = await get(port, "/v1/status/leader");
    assert.deepEqual([getResponseStatus(response), getResponseBody(response)], [500, "oops"]);
    assert.equal(getResponseStatus(await get(port, "/v1/status/peers")), 200);
  });

  it("use the status that corresponds to the error code", async () => {
    for (const [code, status] of [
      ["too-many-requests", 429],
      ["permission-denied", 403],
      ["not-found", 404],
      ["unknown-datacenter", 500],
    ] as const) {
      const { port } = await start({
        "Status.Leader": () => {
          throw new KvorumError(code, "as it is");
        },
      });
      const response = await get(port, "/v1/status/leader");
      assert.deepEqual(
        [
          getResponseStatus(response),
          getResponseBody(response),
          getResponseHeader(response, "content-type"),
        ],
        [status, "as it is", "text/plain; charset=utf-8"],
      );
    }
  });
});

describe("agent/monitor", () => {
  it("streams log lines until the client disconnects", async () => {
    const { port, log } = await start();
    const received = sendRaw(
      port,
      "GET /v1/agent/monitor?loglevel=debug HTTP/1.1\r\nHost: x\r\n\r\n",
      (text) => text.includes("two"),
    );
    while (log.listening === 0) await new Promise((resolve) => setImmediate(resolve));
    log.logger.info("one");
    log.logger.warn("two");
    assert.match((await received).text, /\[INFO\] {2}agent: one\n[\s\S]*\[WARN\] {2}agent: two\n/);
    while (log.listening > 0) {
      // Keep logging, because the server only detects the disconnect when a write fails.
      log.logger.warn("three");
      await new Promise((resolve) => setImmediate(resolve));
    }
  });

  it("logs a canceled request at debug level instead of as an error", async () => {
    for (const [error, level] of [
      [new CancelledError(), "DEBUG"],
      [new KvorumError("unavailable", "No server"), "ERROR"],
    ] as const) {
      const { port, log } = await start({
        "Status.Leader": () => {
          throw error;
        },
      });
      const received = sendRaw(
        port,
        "GET /v1/agent/monitor?loglevel=debug HTTP/1.1\r\nHost: x\r\n\r\n",
        (text) => text.includes("Request error"),
      );
      while (log.listening === 0) await new Promise((resolve) => setImmediate(resolve));
      await get(port, "/v1/status/leader");
      assert.match((await received).text, new RegExp(`\\[${level}\\] +\\S+: Request error`));
    }
  });

  it("rejects an unknown log level", async () => {
    const { port } = await start();
    const response = await get(port, "/v1/agent/monitor?loglevel=loud");
    assert.deepEqual(
      [getResponseStatus(response), getResponseBody(response)],
      [400, "Bad request: Unknown log level: loud"],
    );
  });
});

describe("paths outside the API", () => {
  it("name the UI's setting only if the request has an Accept header", async () => {
    const { port } = await start();
    assert.equal(getResponseBody(await get(port, "/ui/")), "");
    assert.match(await (await fetch(`http://127.0.0.1:${port}/ui/`)).text(), /ui = true/);
  });

  it("respond with 404, or serve the UI if it is enabled", async () => {
    const { port } = await start();
    assert.deepEqual(
      [getResponseStatus(await get(port, "/ui/")), getResponseBody(await get(port, "/"))],
      [404, "Consul Agent"],
    );
    const withUi = await start({}, { ui: true, uiContentPath: "/look/" });
    const moved = await get(withUi.port, "/");
    assert.deepEqual(
      [getResponseStatus(moved), getResponseHeader(moved, "location")],
      [301, "/look/"],
    );
    assert.equal(getResponseHeader(await get(withUi.port, "/look"), "location"), "/look/");
    for (const path of ["/look/", "/look/dc1/services/web"])
      assert.match(
        getResponseBody(await get(withUi.port, path)),
        /<base href="(..\/)+">[\s\S]*src="look\/_\/main-/,
      );
    assert.equal(
      getResponseHeader(await get(withUi.port, "/look/index.html?a=b"), "location"),
      "./?a=b",
    );
    assert.match(getResponseBody(await get(withUi.port, "/robots.txt")), /^Disallow: \/$/m);
    assert.deepEqual(
      [
        getResponseStatus(await get(port, "/robots.txt")),
        getResponseStatus(await get(withUi.port, "/elsewhere")),
      ],
      [404, 404],
    );
  });
});
