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
/** Cap autoscaling at three replicas, because the test expects exactly three tasks. */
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

  it("starts services in dependency order, and rolls out a new `latest` image without failed requests", async (t) => {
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
    assert.doesNotMatch(await cluster.manager.engine("network", "ls"), /shop_/);
    for (const host of cluster.hosts) assert.doesNotMatch(await host.engine("ps"), /shop_/);
    assert.equal(await listVolumes(), "shop_data");
    await compose("down", "-v");
    await until("the volume is deleted", async () => (await listVolumes()) === "", 60_000);
  });

  it("runs a project with links, a container name and a build", async (t) => {
    if (missingForExample !== undefined) return cannotRun(t, missingForExample);
    const serve = (text: string) => ({
      image: "base:1",
      pull_policy: "never",
      command: ["sh", "-c", `echo ${text} > /tmp/index.html; exec httpd -f -h /tmp`],
      stop_grace_period: "1s",
    });
    const script = "until wget -qO- http://db && wget -qO- http://Nginx; do sleep 1; done";
    writeFileSync(join(project, "Dockerfile"), `FROM base:1\nCMD ${script}; exec sleep 1000\n`);
    const linked = {
      mysql: serve("from-mysql"),
      Nginx: { ...serve("from-nginx"), ports: ["80:80"] },
      myapp: {
        container_name: "myapp",
        build: ".",
        image: "myimages",
        depends_on: ["mysql"],
        links: ["mysql:db", "Nginx:Nginx"],
        stop_grace_period: "1s",
      },
    };
    writeFileSync(join(project, "linked.yaml"), JSON.stringify({ services: linked }));
    const run = (...args: readonly string[]) =>
      compose("-p", "linked", "-f", "linked.yaml", ...args);
    await run("up", "--build", "-d");
    await until(
      "the application reaches both links",
      async () => /from-mysql.*from-nginx/s.test(await run("logs", "--since", "1h", "myapp")),
      120_000,
    );
    assert.equal(await run("logs", "--until", "1h", "myapp"), "");
    assert.match(await run("logs", "--follow", "--until", "0s", "myapp"), /from-nginx/);
    await run("down");
  });

  it("gives a task with network_mode: none only a loopback interface", async (t) => {
    if (missingForExample !== undefined) return cannotRun(t, missingForExample);
    const tool = {
      image: "base:1",
      pull_policy: "never",
      network_mode: "none",
      command: ["sh", "-c", "cat /proc/net/dev; echo end; exec sleep 1000"],
      stop_grace_period: "1s",
    };
    // A hook makes the task supervised, so that a sandbox owns its network namespace.
    const isolated = { tool, hooked: { ...tool, post_start: [{ command: "true" }] } };
    writeFileSync(join(project, "none.yaml"), JSON.stringify({ services: isolated }));
    const run = (...args: readonly string[]) => compose("-p", "none", "-f", "none.yaml", ...args);
    await run("up", "--wait");
    for (const key of Object.keys(isolated)) {
      await until(`${key} has printed`, async () => /end/.test(await run("logs", key)), 60_000);
      const interfaces = await run("logs", key);
      assert.match(interfaces, /\blo:/);
      assert.doesNotMatch(interfaces, /\beth\d+:/);
    }
    await run("down");
  });
});
