import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const SETTINGS = {
  ...QUICK_GOSSIP,
  performance: { raft_multiplier: 1, leave_drain_time: "100ms" },
};
const WEB = JSON.stringify({ Name: "web", Port: 80, Check: { TTL: "120s" } });

describe("services of a client agent", { timeout: 400_000 }, () => {
  let cluster: Cluster;
  let client: ServerProcess;
  let directory: string;
  let definitions: string;

  before(async () => {
    cluster = await Cluster.form({ servers: 1, config: SETTINGS });
    directory = createTempDirectory("services");
    definitions = join(directory, "services.json");
    mkdirSync(directory, { recursive: true });
    writeFileSync(definitions, JSON.stringify({ service: { name: "configured", port: 1 } }));
    const address = `${await freeLoopback()}.1`;
    client = new ServerProcess({
      program: PROGRAM,
      name: "c1",
      address,
      directory: join(directory, "c1"),
      config: { ...SETTINGS, server: false },
    });
    start();
  });
  after(async () => {
    await client.kill();
    await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  const start = (): void =>
    client.start([
      `-retry-join=${cluster.servers[0]?.address ?? ""}`,
      "-retry-interval=1s",
      `-config-file=${definitions}`,
    ]);
  const server = (): ServerProcess["api"] => {
    const api = cluster.servers[0]?.api;
    assert(api !== undefined);
    return api;
  };
  const listCatalogServices = async (): Promise<readonly string[]> => {
    const found = (await server().json("GET", "/v1/catalog/node/c1")) as {
      readonly Services: Readonly<Record<string, unknown>>;
    } | null;
    return Object.keys(found?.Services ?? {}).sort();
  };
  const countPassing = async (): Promise<number> =>
    ((await server().json("GET", "/v1/health/service/web?passing")) as readonly unknown[]).length;

  it("are synced to the catalog immediately with their checks", async () => {
    await until("the configured service is in the catalog", async () =>
      (await listCatalogServices()).includes("configured"),
    );
    assert.equal(
      (await client.api.request("PUT", "/v1/agent/service/register", { body: WEB })).status,
      200,
    );
    await until("the service is in the catalog", async () =>
      (await listCatalogServices()).includes("web"),
    );
    assert.equal(await countPassing(), 0);
    await client.api.request("PUT", "/v1/agent/check/pass/service:web");
    await until("the service is passing", async () => (await countPassing()) === 1);
  });

  it("survive kill -9 of the agent with their last check status", async () => {
    await client.kill();
    start();
    await until(
      "the agent lists both services",
      async () =>
        Object.keys((await client.api.json("GET", "/v1/agent/services")) as object).length === 2,
    );
    await until("the service is passing", async () => (await countPassing()) === 1);
  });

  it("are not re-registered after a catalog deregistration", async () => {
    const body = JSON.stringify({ Node: "c1", ServiceID: "web" });
    assert.equal((await server().request("PUT", "/v1/catalog/deregister", { body })).status, 200);
    await until(
      "the agent has removed the service",
      async () =>
        !Object.hasOwn((await client.api.json("GET", "/v1/agent/services")) as object, "web"),
    );
    await until(
      "the catalog is updated",
      async () => (await listCatalogServices()).join() === "configured",
    );
  });

  it("are updated when the configuration is reloaded", async () => {
    writeFileSync(definitions, JSON.stringify({ service: { name: "another", port: 1 } }));
    assert.equal((await client.api.request("PUT", "/v1/agent/reload")).status, 200);
    await until(
      "the catalog is updated",
      async () => (await listCatalogServices()).join() === "another",
    );
  });
});
