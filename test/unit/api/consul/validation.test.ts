import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { type HttpServer, startHttpServer } from "../../../../src/api/consul/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { MethodRequest } from "../../../../src/model/index.ts";
import { type Script, ScriptedBackend, testOptions } from "./scripted-backend.ts";

const open: HttpServer[] = [];
after(async () => {
  for (const server of open) await server[Symbol.asyncDispose]();
});

async function start(script: Script = {}) {
  const server = await startHttpServer({
    ...testOptions(new ScriptedBackend(script)),
    listenAddresses: ["127.0.0.1:0"],
  });
  open.push(server);
  return async (
    method: string,
    path: string,
    init: RequestInit = {},
  ): Promise<readonly [number, string]> => {
    const response = await fetch(`http://${server.addresses[0]}/v1/${path}`, { method, ...init });
    return [response.status, (await response.text()).trim()];
  };
}

describe("request validation (matches Consul 1.8.7)", () => {
  const endpoints = [
    ["PUT", "kv/a"],
    ["DELETE", "kv/a"],
    ["PUT", "kv/"],
    ["PUT", "session/renew/00000000-0000-0000-0000-000000000001"],
    ["GET", "status/leader"],
    ["GET", "status/peers"],
  ] as const;
  for (const [method, path] of endpoints) {
    it(`${method} ${path} rejects invalid read options even though it ignores valid ones`, async () => {
      const send = await start();

      assert.deepEqual(await send(method, `${path}?index=abc`), [400, "Invalid index"]);
      assert.deepEqual(await send(method, `${path}?wait=abc`), [400, "Invalid wait time"]);
      assert.deepEqual(await send(method, `${path}?stale&consistent`), [
        400,
        "Cannot specify ?stale with ?consistent, conflicting semantics.",
      ]);
    });
  }

  it("event/list validates wait but ignores consistency options", async () => {
    const send = await start();

    assert.deepEqual(await send("GET", "event/list?wait=x"), [400, "Invalid wait time"]);
    assert.equal((await send("GET", "event/list?stale&consistent&max_stale=x"))[0], 200);
  });

  it("catalog/datacenters appends the datacenter list to the error message for invalid options", async () => {
    const send = await start();
    const message = "Cannot specify ?stale with ?consistent, conflicting semantics.";

    const [status, text] = await send("GET", "catalog/datacenters?stale&consistent");
    assert.equal(status, 400);
    assert.ok(text.startsWith(`${message}[`), text);
    assert.match(
      (await send("GET", "catalog/datacenters?max_stale=x&pretty"))[1],
      /^Invalid max_stale value "x"\[\n {4}"/,
    );
  });

  it("catalog writes reject a Namespace field with the Enterprise hint", async () => {
    const send = await start();
    const message =
      'Request decode failed: json: unknown field "Namespace" - Namespaces are a Consul Enterprise feature';

    assert.deepEqual(
      await send("PUT", "catalog/register", { body: '{"Node":"a","Namespace":"x"}' }),
      [400, message],
    );
    assert.deepEqual(
      await send("PUT", "catalog/deregister", { body: '{"Node":"a","Namespace":"x"}' }),
      [400, message],
    );
  });
});

describe("compatibility quirks (matches Consul 1.8.7)", () => {
  it("Connect queries ignore tag filters", async () => {
    const requests: MethodRequest<"Health.ServiceNodes">[] = [];
    const send = await start({
      "Health.ServiceNodes": (request) => {
        requests.push(request);
        return { value: [], meta: { index: 1, lastContactMs: 0, knownLeader: true } };
      },
    });
    await send("GET", "health/connect/web?tag=a");
    await send("GET", "health/service/web?tag=a");

    assert.deepEqual(
      requests.map(({ tags }) => tags),
      [[], ["a"]],
    );
  });

  it("a cached read of an unknown prepared query responds with 500 instead of 404", async () => {
    const send = await start({
      "Query.Execute": () => {
        throw new KvorumError("not-found", "Query not found");
      },
    });

    assert.deepEqual(await send("GET", "query/q/execute"), [404, "Query not found"]);
    assert.deepEqual(await send("GET", "query/q/execute?cached"), [500, "Query not found"]);
  });

  it("local service health responds with plain text if the client accepts text/plain", async () => {
    const send = await start();

    assert.deepEqual(
      await send("GET", "agent/health/service/name/none", { headers: { Accept: "text/plain" } }),
      [404, "ServiceName none Not Found"],
    );
    assert.deepEqual(await send("GET", "agent/health/service/name/none?format=json"), [404, "[]"]);
    // The server echoes the ID in a response header, and these characters are valid in a path but
    // not in a header.
    for (const id of ["%ff%fe", "%c3%a9", "%e2%82%ac"])
      assert.equal((await send("GET", `agent/health/service/id/${id}`))[0], 404, id);
  });

  it("metrics use the Prometheus format if the Accept header requests it", async () => {
    const send = await start();
    const [status, text] = await send("GET", "agent/metrics", {
      headers: { Accept: "application/openmetrics-text; version=0.0.1,text/plain;version=0.4.0" },
    });

    assert.equal(status, 200);
    assert.doesNotMatch(text, /^\{/);
  });
});
