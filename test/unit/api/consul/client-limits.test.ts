import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ManualClock } from "../../../support/manual-clock.ts";
import { META, ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { get, put, start } from "./started.ts";

const { platform } = testOptions(new ScriptedBackend({}));
const SCRIPT = { "KV.Get": () => ({ value: undefined, meta: META }), "KV.Apply": () => true };

describe("per-client limits", () => {
  it("limits requests per second across connections and names the limit in the error", async () => {
    const clock = new ManualClock();
    const { port } = await start(
      SCRIPT,
      { clientLimits: { connections: 0, requests: 3, bytes: 0 } },
      {},
      { platform: { ...platform, clock } },
    );
    const statuses: string[] = [];
    for (const headers of ["", "Accept-Encoding: gzip\r\n", "", "", "Accept-Encoding: gzip\r\n"])
      statuses.push((await get(port, "/v1/kv/a", `Connection: close\r\n${headers}`)).slice(9, 12));
    assert.deepEqual(statuses, ["404", "404", "404", "429", "429"]);
    const refused = await get(port, "/v1/kv/a");
    assert.match(refused, /\r\nRetry-After: 1\r\n/);
    assert.match(
      refused,
      /\r\n\r\nToo many requests: limits\.http_max_requests_per_client is 3 a second$/,
    );
    clock.advanceTo(400);
    assert.match(await get(port, "/v1/kv/a"), /^HTTP\/1\.1 404/);
    assert.match(await get(port, "/v1/kv/a"), /^HTTP\/1\.1 429/);
  });

  it("rejects a client that exceeded its byte limit until the bucket refills", async () => {
    const clock = new ManualClock();
    const { port } = await start(
      SCRIPT,
      { clientLimits: { connections: 0, requests: 0, bytes: 1000 } },
      {},
      { platform: { ...platform, clock } },
    );
    clock.advanceTo(1000);
    assert.match(await put(port, "/v1/kv/a", "x".repeat(5000)), /^HTTP\/1\.1 200/);
    clock.advanceTo(2000);
    const refused = await put(port, "/v1/kv/a", "x");
    assert.match(refused, /^HTTP\/1\.1 429/);
    assert.match(refused, /Too many bytes: limits\.http_max_bytes_per_client is 1000 a second$/);
    clock.advanceTo(12_000);
    assert.match(await put(port, "/v1/kv/a", "x"), /^HTTP\/1\.1 200/);
  });
});
