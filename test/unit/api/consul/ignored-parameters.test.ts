import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { handleRoute } from "../../../../src/api/consul/access.ts";
import { QueryParams } from "../../../../src/api/consul/query.ts";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { loadConfig, startAgent } from "../../../../src/index.ts";

/** Sends key writes to a new agent, and returns its warnings about their parameters. */
async function collectWarnings(requests: readonly string[]): Promise<readonly string[]> {
  const lines: string[] = [];
  const config = await loadConfig({ dev: true });
  await using agent = await startAgent({ config, log: (line) => lines.push(line) });
  using client = agent.client();
  for (const request of requests) {
    const [method = "", path] = request.split(" ");
    assert.equal(await client.json(method, `/v1/kv/${path}`), true);
  }
  return lines.flatMap((line) => /Ignored query.* parameters=(.*)/.exec(line)?.[1] ?? []);
}

describe("the ignored parameters of key writes [slow]", () => {
  it("are logged once each, without their values", async () => {
    const warnings = await collectWarnings([
      "PUT a?cas=0&flags=1&expires-after=1h&dc=dc1&token=secret",
      "DELETE a?recurse=true",
      "PUT a?ttl=2s&CAS=0",
      "PUT b?ttl=3s&CAS=0",
      "DELETE ?recurse&prefix=tmp/",
    ]);
    const names = warnings.map((text) => text.replaceAll('"', ""));
    assert.deepEqual(names, ["ttl,CAS", "prefix"]);
  });

  it("cannot flood the log", async () => {
    const requests = Array.from({ length: 15 }, (_, at) => `PUT a?name${at}`);
    assert.equal((await collectWarnings(requests)).length, 10);
  });
});

describe("a flag in the query of a write", () => {
  it("counts as absent if its value is false, on every route", async () => {
    let count = 0;
    for (const route of HTTP_API_ROUTES.filter(({ method }) => method !== "GET"))
      for (const { name } of route.parameters.filter(({ kind }) => kind === "presence"))
        for (const value of ["", "true", "1", "false", "False", "0", "no", "off"]) {
          const query = QueryParams.parse(`${name}=${value}`);
          const call = { method: route.method, query, source: {} };
          const handle = (seen: { query: QueryParams }) => seen.query.has(name) as never;
          const isSet = await handleRoute(
            { ...route, handle },
            call as never,
            { config: {} } as never,
          );
          assert.equal(isSet, /^(|true|1)$/.test(value), `${route.path}?${name}=${value}`);
          count++;
        }
    assert.ok(count > 0);
  });

  it("deletes only the named key with recurse=false [slow]", async () => {
    await using agent = await startAgent({ config: await loadConfig({ dev: true }) });
    using client = agent.client();
    for (const key of ["app", "app/a", "app-dev/b"]) await client.kv.put(key, "1");
    await client.ask("DELETE", "/v1/kv/app?recurse=false");
    assert.deepEqual((await client.kv.keys("app", "")).value, ["app-dev/b", "app/a"]);
  });

  it("is absent from the query that a migrating agent relays", () => {
    const query = QueryParams.parse("recurse=false;dc=a%26b&name=%ff+x&stale")?.without("recurse");
    assert.equal(query?.encode(), "dc=a%26b&name=%ff%20x&stale=");
  });
});
