import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

/** Returns a client whose directory and only service are named after its role. */
function createClient(server: ServerProcess, role: string, host: number, name = role) {
  const config = {
    server: false,
    engine: "none",
    retry_join: [server.address],
    retry_interval: "1s",
    service: { name: `on-${role}` },
  };
  return new ServerProcess({
    program: PROGRAM,
    name,
    config,
    address: server.address.replace(/\d+$/, String(host)),
    directory: join(server.directory, role),
  });
}

const listServices = async (server: ServerProcess): Promise<string> =>
  Object.keys((await server.api.json("GET", "/v1/catalog/services")) as object).join();

describe("a client that is cloned with its node ID", () => {
  it("leaves the catalog alone if it also has its original's name", {
    timeout: 240_000,
  }, async () => {
    await using cluster = await Cluster.form({ servers: 1, config: { engine: "none" } });
    const server = await cluster.leader();
    const original = createClient(server, "original", 11);
    const clone = createClient(server, "clone", 12, "original");
    const isServing = (role: string) => async () =>
      (await listServices(server)) === `consul,on-${role}`;
    try {
      original.start();
      await until("the original is registered", isServing("original"));
      const before = await server.api.json("GET", "/v1/catalog/node/original");

      copyFileSync(join(original.dataDirectory, "node-id"), join(clone.dataDirectory, "node-id"));
      clone.start();
      await until("the clone's sync is refused", () =>
        /Cannot register node .*original.*this machine is a clone/.test(clone.process.log()),
      );
      assert.deepEqual(await server.api.json("GET", "/v1/catalog/node/original"), before);

      await original.stop();
      await until("the clone is registered", isServing("clone"), 120_000);
    } finally {
      await Promise.all([original.kill(), clone.kill()]);
    }
  });

  it("is rejected while the original client runs, and takes over after the original has left", {
    timeout: 240_000,
  }, async () => {
    await using cluster = await Cluster.form({ servers: 1, config: { engine: "none" } });
    const server = await cluster.leader();
    const services = () => listServices(server);
    const original = createClient(server, "original", 11);
    const clone = createClient(server, "clone", 12);
    try {
      original.start();
      await until(
        "the original is registered",
        async () => (await services()) === "consul,on-original",
      );
      const before = await server.api.json("GET", "/v1/catalog/node/original");

      copyFileSync(join(original.dataDirectory, "node-id"), join(clone.dataDirectory, "node-id"));
      clone.start();
      await until(
        "the clone is rejected twice",
        () => (clone.process.log().match(/Join failed.*its node id/g) ?? []).length >= 2,
      );
      assert.deepEqual(await server.api.json("GET", "/v1/catalog/node/original"), before);
      assert.doesNotMatch(
        JSON.stringify(await server.api.json("GET", "/v1/agent/members")),
        /"clone"/,
      );

      await original.stop();
      await until("the clone is registered", async () => (await services()) === "consul,on-clone");
    } finally {
      await Promise.all([original.kill(), clone.kill()]);
    }
  });
});
