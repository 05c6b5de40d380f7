// Deploys examples/compose on three hosts with `kvorum compose`.
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import {
  EXAMPLE_FILE,
  ExampleCluster,
  missingForExample,
  requestShop,
  STAND_IN_OVERRIDE,
} from "./example-cluster.ts";

const LOGIN = "me:secret";
const { services } = STAND_IN_OVERRIDE;
/** The test counts three tasks, so its requests must not add replicas. */
const FIXED_REPLICAS = { deploy: { labels: { "kvorum.autoscale.max": "3" } } };
const OVERRIDE = { services: { ...services, app: { ...services.app, ...FIXED_REPLICAS } } };

describe("a Compose project on three hosts", { timeout: 600_000 }, () => {
  const cluster = new ExampleCluster();
  const { directory } = cluster;
  const project = join(directory, "shop");

  const compose = (...args: readonly string[]): Promise<string> => {
    const env = [`KVORUM_HTTP_ADDR=${cluster.manager.address}:8500`, `DOCKER_CONFIG=${directory}`];
    return cluster.manager.command(
      "env",
      "-C",
      project,
      "-u",
      "DOCKER_HOST",
      ...env,
      PROGRAM,
      "compose",
      ...args,
    );
  };
  before(async () => {
    if (missingForExample !== undefined) return;
    await cluster.start({ login: LOGIN });
    const address = cluster.registryAddress;
    mkdirSync(project);
    copyFileSync(EXAMPLE_FILE, join(project, "compose.yaml"));
    writeFileSync(join(project, "compose.override.yaml"), JSON.stringify(OVERRIDE));
    writeFileSync(join(project, ".env"), `REGISTRY=${address}\nHTTP_PORT=8080\nDB_PASSWORD=x\n`);
    writeFileSync(
      join(directory, "config.json"),
      JSON.stringify({ auths: { [address]: { auth: btoa(LOGIN) } } }),
    );
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("starts in order, and rolls out a newly pushed latest without losing a request", async (t) => {
    if (missingForExample !== undefined) return cannotRun(t, missingForExample);
    await compose("up", "-d");
    await compose("up", "--wait");
    for (const host of cluster.hosts)
      await until(
        `${host.name} serves the application`,
        async () => (await requestShop(host)) === "v1",
        120_000,
      );

    const responses = new Map<string, number>();
    let isDeploying = true;
    const clients = cluster.hosts.map(async (host) => {
      while (isDeploying) {
        const response = await requestShop(host);
        responses.set(response, (responses.get(response) ?? 0) + 1);
      }
    });
    try {
      await cluster.push("v2");
      await compose("up", "--wait");
      await until(
        "the old tasks have stopped",
        async () => (await compose("ps", "-q", "app")).trim().split("\n").length === 3,
        120_000,
      );
    } finally {
      isDeploying = false;
      await Promise.all(clients);
    }
    t.diagnostic(JSON.stringify([...responses]));
    assert.deepEqual([...responses.keys()].sort(), ["v1", "v1 v2"]);
    const states = await cluster.manager.docker(
      "stack",
      "ps",
      "shop",
      "--format",
      "{{.CurrentState}}",
    );
    assert.doesNotMatch(states, /Failed|Rejected/);
  });

  it("keeps the database's volume until down -v", async (t) => {
    if (missingForExample !== undefined) return cannotRun(t, missingForExample);
    const listVolumes = async (): Promise<string> =>
      (await Promise.all(cluster.hosts.map((host) => host.engine("volume", "ls", "-q")))).join("");
    await compose("down");
    assert.equal(await listVolumes(), "shop_data");
    await compose("down", "-v");
    await until("the volume is deleted", async () => (await listVolumes()) === "", 60_000);
  });

  it("pins a built image that is in no registry to the local node", async (t) => {
    if (missingForExample !== undefined) return cannotRun(t, missingForExample);
    const build = (text: string): void =>
      writeFileSync(
        join(project, "Dockerfile"),
        `FROM base:1\nCMD ["sh", "-c", "echo ${text}; exec sleep 1000"]\n`,
      );
    const service = { build: ".", scale: 2, stop_grace_period: "1s" };
    writeFileSync(join(project, "local.yaml"), JSON.stringify({ services: { tool: service } }));
    const local = (...args: readonly string[]): Promise<string> =>
      compose("-f", "local.yaml", ...args);
    for (const text of ["first", "second"]) {
      build(text);
      await local("up", "--build", "--wait");
      await until(
        `the tasks print ${text}`,
        async () => (await local("logs")).includes(text),
        60_000,
      );
    }
    assert.match(await local("ps", "--format", "{{.Node}}"), /^(h1\n){2,}$/);
  });
});
