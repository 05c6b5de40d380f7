import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import {
  type AgentReadCache,
  type HttpServer,
  startHttpServer,
} from "../../../../src/api/consul/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { InstanceWithChecks, MethodRequest } from "../../../../src/model/index.ts";
import { sampleCheck } from "../../../support/samples.ts";
import { META, NODE, type Script, ScriptedBackend, testOptions } from "./scripted-backend.ts";

const open: HttpServer[] = [];
after(async () => {
  for (const server of open) await server[Symbol.asyncDispose]();
});

type CacheDirectives = Parameters<AgentReadCache["get"]>[2];

/**
 * Starts a server with a fake cache. The cache always returns an entry that is 3.5 s old, and
 * records the cache directives that it receives.
 */
async function start(script: Script = {}) {
  const backend = new ScriptedBackend(script);
  const requests: CacheDirectives[] = [];
  const cache: AgentReadCache = {
    get: async (method, request, params) => {
      requests.push(params);
      return {
        response: await backend.call(method, request),
        hit: !params.mustRevalidate,
        ageMs: 3_500,
      };
    },
  };
  const server = await startHttpServer({
    ...testOptions(backend),
    cache,
    listenAddresses: ["127.0.0.1:0"],
  });
  open.push(server);
  const request = (path: string, init: RequestInit = {}): Promise<Response> =>
    fetch(`http://${server.addresses[0]}${path}`, init);
  return { ask: request, backend, wishes: requests };
}

describe("agent caching", () => {
  for (const path of [
    "catalog/services",
    "catalog/service/web",
    "catalog/connect/web",
    "catalog/datacenters",
    "health/service/web",
    "query/q/execute",
  ]) {
    it(`reads ${path} through the cache and sets X-Cache and Age`, async () => {
      const { ask: request } = await start();

      const hit = await request(`/v1/${path}?cached`);
      const miss = await request(`/v1/${path}?cached`, {
        headers: { "Cache-Control": "must-revalidate" },
      });
      const without = await request(`/v1/${path}`);
      assert.deepEqual(
        [hit, miss, without].map(({ status, headers }) => [
          status,
          headers.get("x-cache"),
          headers.get("age"),
        ]),
        [
          [200, "HIT", "3"],
          [200, "MISS", null],
          [200, null, null],
        ],
      );
    });
  }

  it("passes Cache-Control directives to the cache and rejects invalid numbers", async () => {
    const { ask: request, wishes: requests } = await start();
    for (const header of ["max-age=30, stale-if-error=60", "max-age=0", "no-cache", "MAX-AGE=5"])
      await request("/v1/catalog/services?cached", { headers: { "Cache-Control": header } });

    assert.deepEqual(requests, [
      { maxAgeMs: 30_000, staleIfErrorMs: 60_000, mustRevalidate: false },
      { maxAgeMs: undefined, staleIfErrorMs: 0, mustRevalidate: true },
      { maxAgeMs: undefined, staleIfErrorMs: 0, mustRevalidate: false },
      { maxAgeMs: 5_000, staleIfErrorMs: 0, mustRevalidate: false },
    ]);
    for (const path of ["catalog/services?cached", "catalog/nodes", "kv/x"]) {
      const refused = await request(`/v1/${path}`, { headers: { "Cache-Control": "max-age=x" } });
      assert.deepEqual(
        [refused.status, await refused.text()],
        [400, "Invalid Cache-Control header."],
        path,
      );
    }
  });
});

describe("prepared query execution", () => {
  it("passes the name, limit and query source to the backend", async () => {
    const requested: MethodRequest<"Query.Execute">[] = [];
    const { ask: request } = await start({
      "Query.Execute": (request) => {
        requested.push(request);
        throw new KvorumError("not-found", "Query not found");
      },
    });

    const response = await request("/v1/query/a/b/execute?near=_ip&limit=3&connect=true&index=9", {
      headers: { "X-Forwarded-For": "10.1.2.3, 10.0.0.1" },
    });
    assert.deepEqual(
      [response.status, await response.text(), response.headers.get("x-consul-index")],
      [404, "Query not found", null],
    );
    assert.deepEqual(
      requested.map(({ idOrName, limit, connect, source, options }) => ({
        idOrName,
        limit,
        connect,
        near: source.near,
        ip: source.ip,
        minIndex: options.minIndex,
      })),
      [{ idOrName: "a/b", limit: 3, connect: true, near: "_ip", ip: "10.1.2.3", minIndex: 0 }],
    );
  });
});

describe("health/services", () => {
  it("requests one page and returns the next cursor", async () => {
    const { ask: request, backend } = await start();

    const response = await request(
      "/v1/health/services?sort=-status&limit=1&passing&tag=a&node-meta=k:v&after=xyz&filter=f",
    );
    assert.deepEqual(
      [
        response.status,
        response.headers.get("x-kvorum-total"),
        response.headers.get("x-kvorum-next"),
      ],
      [200, "2", "d2Vi"],
    );
    assert.equal(((await response.json()) as InstanceWithChecks[]).length, 1);
    const requested = backend.asked.at(-1);
    assert.ok(requested);
    const { options, ...params } = requested.request as MethodRequest<"Health.Instances">;
    assert.deepEqual(
      [params, options.filter],
      [
        {
          tags: ["a"],
          nodeMeta: { k: "v" },
          onlyPassing: true,
          order: "status",
          descending: true,
          limit: 1,
          after: "xyz",
        },
        "f",
      ],
    );
  });

  it("rejects invalid sort, limit and passing parameters", async () => {
    const { ask: request } = await start();
    for (const query of ["sort=age", "limit=-1", "limit=x", "passing=maybe"])
      assert.equal((await request(`/v1/health/services?${query}`)).status, 400, query);
  });
});

describe("a write to the catalog", () => {
  it("warns when the node has a live agent", async () => {
    const health = (status: string): Script => ({
      "Health.Node": () => ({
        value: [
          {
            ...sampleCheck("serfHealth", { node: NODE.node, status }),
            createIndex: 1,
            modifyIndex: 1,
          },
        ],
        meta: META,
      }),
    });
    const warning = async (status: string, path: string, body: unknown): Promise<boolean> => {
      const { ask: request } = await start({
        ...health(status),
        "Txn.Apply": () => ({ results: [], errors: [] }),
      });
      const response = await request(path, { method: "PUT", body: JSON.stringify(body) });
      assert.equal(response.status, 200, await response.text());
      return response.headers.has("x-kvorum-warning");
    };
    const registration = { Node: NODE.node, Address: "10.0.0.1" };
    const service = (Verb: string): unknown => [
      { Service: { Verb, Node: NODE.node, Service: { ID: "web", Service: "web" } } },
    ];

    for (const [path, body, warns] of [
      ["/v1/catalog/register", registration, true],
      ["/v1/catalog/deregister", { Node: NODE.node }, true],
      ["/v1/catalog/deregister", { Node: NODE.node, ServiceID: "web" }, false],
      ["/v1/txn", service("set"), true],
      ["/v1/txn", service("delete"), false],
      ["/v1/txn", [{ KV: { Verb: "set", Key: "k", Value: "" } }], false],
    ] as const) {
      assert.deepEqual(
        [await warning("passing", path, body), await warning("critical", path, body)],
        [warns, false],
        `${path} ${JSON.stringify(body)}`,
      );
    }
  });
});
