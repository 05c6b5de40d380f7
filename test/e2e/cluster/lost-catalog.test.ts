import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { QUICK_GOSSIP } from "../../support/catalog.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

/**
 * This timeout is shorter than the one-minute anti-entropy interval, so the periodic sync cannot
 * make the tests pass.
 */
const BEFORE_INTERVAL_MS = 40_000;

describe("services missing from the catalog", { timeout: 240_000 }, () => {
  let directory = "";
  let server: ServerProcess;
  let client: ServerProcess;

  before(async () => {
    directory = createTempDirectory("lost");
    const prefix = await freeLoopback();
    const common = {
      ...QUICK_GOSSIP,
      performance: { raft_multiplier: 1 },
      retry_interval: "1s",
      retry_join: [`${prefix}.1`, `${prefix}.2`],
    };
    const createAgent = (name: string, host: number, config: object) =>
      new ServerProcess({
        program: PROGRAM,
        name,
        address: `${prefix}.${host}`,
        directory: join(directory, name),
        config: { ...common, ...config },
      });
    server = createAgent("s1", 1, { bootstrap_expect: 1 });
    client = createAgent("c1", 2, { server: false });
    server.start();
    client.start();
    await until("the client is in the catalog", async () =>
      JSON.stringify(await client.api.json("GET", "/v1/catalog/nodes")).includes('"c1"'),
    );
  });
  after(async () => {
    await client.kill();
    await server.kill();
    removeDirectory(directory);
  });

  const isRegistered = async () =>
    ((await server.api.json("GET", "/v1/catalog/service/web")) as readonly unknown[]).length === 1;

  it("are re-registered immediately after an older snapshot is restored", async () => {
    const saved = await server.api.request("GET", "/v1/snapshot");
    assert.equal(
      (await client.api.request("PUT", "/v1/agent/service/register", { body: '{"Name":"web"}' }))
        .status,
      200,
    );
    await until("the service is registered", isRegistered);
    assert.equal(
      (await server.api.request("PUT", "/v1/snapshot", { body: saved.body })).status,
      200,
    );
    await until("the service is re-registered", isRegistered, BEFORE_INTERVAL_MS);
  });

  it("are re-registered immediately after a server restarts without its data", async () => {
    await server.kill();
    rmSync(server.dataDirectory, { recursive: true });
    server.start();
    await until("the service is re-registered", isRegistered, BEFORE_INTERVAL_MS);
  });
});
