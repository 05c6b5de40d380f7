import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { Api } from "../../support/api.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

/**
 * An HTTP server script. On SIGTERM, it records whether its task is still registered in the
 * catalog.
 */
const SERVER = `
const { writeFileSync } = require("node:fs");
const { AGENT, NOTE, KVORUM_TASK_ID: own, PORT } = process.env;
require("node:http").createServer((_, answer) => answer.end(own)).listen(PORT);
process.on("SIGTERM", async () => {
  const instances = await (await fetch(AGENT + "/v1/catalog/service/shop")).json();
  writeFileSync(NOTE, JSON.stringify(instances.map((one) => one.ServiceID === own)));
  process.exit();
});`;

interface Instance {
  readonly Service: {
    readonly ID: string;
    readonly Port: number;
    readonly Tags: readonly string[];
  };
  readonly Checks: readonly { readonly Name: string; readonly Status: string }[];
}

describe("tasks of a service in the catalog", { timeout: 120_000 }, () => {
  let directory = "";
  let address = "";
  let agent: RunningProgram;
  let api: Api;

  before(async () => {
    directory = createTempDirectory("tasks-in-catalog");
    address = `${await freeLoopback()}.1`;
    const args = [
      "agent",
      "-dev",
      `-bind=${address}`,
      `-client=${address}`,
      "-dns-port=-1",
      "-engine=none",
    ];
    agent = new RunningProgram({ command: PROGRAM, args, logFile: join(directory, "log") });
    api = new Api(address);
    await until("a leader", async () => (await api.leader()) !== "");
  });
  after(async () => {
    api.close();
    await agent.terminate();
    removeDirectory(directory);
  });

  it("are registered with port, tags and health while running, and deregistered before SIGTERM", async () => {
    const note = join(directory, "note");
    writeFileSync(join(directory, "server.js"), SERVER);
    const spec = {
      Name: "shop",
      Labels: { "traefik.enable": "true", blue: "" },
      TaskTemplate: {
        ContainerSpec: {
          Image: "process",
          Args: [process.execPath, join(directory, "server.js")],
          Env: [`AGENT=http://${address}:8500`, `NOTE=${note}`],
          Healthcheck: {
            Test: ["CMD-SHELL", 'node -e "fetch(\\"http://127.0.0.1:$PORT\\")"'],
            Interval: 1e9,
          },
        },
      },
      Mode: { Replicated: { Replicas: 1 } },
    };
    const created = await api.request("POST", "/v1/engine/services/create", {
      body: JSON.stringify(spec),
      headers: { "content-type": "application/json" },
    });
    assert.equal(created.status, 201, created.body.toString());
    const [found] = await until("the task is in the catalog", async () => {
      const all = (await api.json("GET", "/v1/health/service/shop?passing")) as readonly Instance[];
      return all.length === 1 && all;
    });
    assert.deepEqual(found?.Service.Tags, ["traefik.enable=true", "blue"]);
    assert.deepEqual(
      found.Checks.map(({ Name, Status }) => [Name, Status]),
      [
        ["Serf Health Status", "passing"],
        ["Health check of the task", "passing"],
      ],
    );
    assert.equal(
      await (await fetch(`http://${address}:${found.Service.Port}`)).text(),
      found.Service.ID,
    );

    await api.request("DELETE", "/v1/engine/services/shop");
    assert.deepEqual(
      JSON.parse(await until("the task has received SIGTERM", () => readFileSync(note, "utf8"))),
      [],
    );
  });
});
