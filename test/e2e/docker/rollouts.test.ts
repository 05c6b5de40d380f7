// Deploys a routed Compose service on three hosts while a visitor sends five requests a second.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { missingForEngine } from "./daemon.ts";
import { ExampleCluster } from "./example-cluster.ts";

const missing = missingForEngine();
const WAIT_MS = 150_000;
const CAUSE = /the new revision failed (100% of its requests|GET \/… \d+ times)/;
/** Serves a static page for the health check, and the version and status at /cgi-bin/app. */
const SERVER = `mkdir -p /w/cgi-bin; echo ok >/w/index.html
cat >/w/cgi-bin/app <<END
#!/bin/sh
printf 'HTTP/1.0 $$STATUS Status\\r\\nContent-Length: 2\\r\\n\\r\\n$$VERSION'
END
chmod +x /w/cgi-bin/app; httpd -h /w; trap 'exit 0' TERM; sleep 1000 & wait`;

describe("rollouts on three hosts", { timeout: 900_000 }, () => {
  const cluster = new ExampleCluster();
  const directory = join(cluster.directory, "shop");
  /** The responses, each as its status and body. */
  const responses: string[] = [];
  let visitor: NodeJS.Timeout | undefined;

  function kvorum(...args: readonly string[]): Promise<string> {
    const address = `KVORUM_HTTP_ADDR=${cluster.manager.address}:8500`;
    const env = ["-C", directory, "-u", "DOCKER_HOST", address];
    return cluster.manager.command("env", ...env, PROGRAM, ...args);
  }

  function writeRelease(VERSION: string, STATUS: number, failureAction = "pause"): void {
    const common = { image: "base:1", pull_policy: "never", command: ["sh", "-c", SERVER] };
    const web = {
      ...common,
      environment: { VERSION, STATUS },
      healthcheck: { test: ["CMD", "wget", "-qO-", "http://127.0.0.1/"], interval: "2s" },
      deploy: {
        replicas: 3,
        labels: { "kvorum.route": "shop.test:80" },
        placement: { max_replicas_per_node: 1 },
        update_config: { failure_action: failureAction },
      },
    };
    // Each replica of this service is tied to its node by an anonymous volume.
    const cache = {
      ...common,
      environment: { VERSION },
      volumes: ["/data"],
      deploy: { replicas: 3 },
    };
    writeFileSync(join(directory, "compose.yaml"), JSON.stringify({ services: { web, cache } }));
  }

  function visit(): void {
    const options = { agent: false, headers: { Host: "shop.test" } };
    get(`http://${cluster.manager.address}/cgi-bin/app`, options, async (response) => {
      const body = await response.toArray().then((chunks) => chunks.join(""), String);
      responses.push(`${response.statusCode} ${body}`);
    }).on("error", (error) => responses.push(error.message));
  }

  function untilServed(version: string, count = 15): Promise<unknown> {
    const isServed = (): boolean =>
      responses.slice(-count).filter((each) => each === `200 ${version}`).length === count;
    return until(`only ${version} responds`, isServed, WAIT_MS);
  }

  function untilUpdate(service: string, state: string): Promise<unknown> {
    const read = () =>
      cluster.manager.docker("service", "inspect", "-f", "{{json .UpdateStatus}}", service);
    return until(
      `${service} is ${state}`,
      async () => JSON.parse(await read())?.State === state,
      WAIT_MS,
    );
  }

  before(async () => {
    if (missing !== undefined) return;
    await cluster.start({});
    mkdirSync(directory);
    writeRelease("v1", 200);
    await kvorum("compose", "up", "--wait");
    visitor = setInterval(visit, 200);
    // These requests span a node's reporting interval, so the leader knows about the traffic.
    await untilServed("v1", 70);
  });
  after(() => {
    clearInterval(visitor);
    return cluster[Symbol.asyncDispose]();
  });

  it("rolls back a healthy release that fails its requests", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    writeRelease("v2", 500, "rollback");
    await assert.rejects(kvorum("compose", "up", "--wait", "web"), CAUSE);
    await untilUpdate("shop_web", "rollback_completed");
    await untilServed("v1");
  });

  it("pauses such a release after one replica, gives it no traffic, and accepts a fix", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    writeRelease("v3", 500);
    await assert.rejects(kvorum("compose", "up", "--wait", "web"), CAUSE);
    await untilUpdate("shop_web", "paused");
    const versions: string[] = [];
    for (const host of cluster.hosts) {
      const id = await host.engine("ps", "-q", "--filter=label=com.docker.compose.service=web");
      versions.push(await host.engine("exec", id, "sh", "-c", "echo $VERSION"));
    }
    assert.deepEqual(versions.sort(), ["v1", "v1", "v3"]);
    assert.match(await kvorum("why", "shop_web"), CAUSE);
    await untilServed("v1");
    await assert.rejects(kvorum("compose", "up", "--wait", "web"), CAUSE);
    await untilServed("v1");
    writeRelease("v4", 200);
    await kvorum("compose", "up", "--wait", "web");
    await untilServed("v4");
  });

  for (const mode of ["bridge", "host"])
    it(`serves the route of a service with network_mode ${mode}`, async (t) => {
      if (missing !== undefined) return cannotRun(t, missing);
      const web = {
        image: "base:1",
        pull_policy: "never",
        command: ["sh", "-c", SERVER.replace("httpd", "httpd -p 8080")],
        network_mode: mode,
        deploy: { labels: { "kvorum.route": `${mode}.test:8080` } },
      };
      writeFileSync(join(directory, "mode.yaml"), JSON.stringify({ services: { web } }));
      await kvorum("compose", "-p", mode, "-f", "mode.yaml", "up", "--wait");
      const options = { agent: false, headers: { Host: `${mode}.test` } };
      for (const { name, address } of cluster.hosts) {
        const isServed = (): Promise<boolean> =>
          new Promise((resolve) => {
            get(`http://${address}/`, options, (response) =>
              resolve(response.resume().statusCode === 200),
            ).on("error", () => resolve(false));
          });
        await until(`${name} serves the route`, isServed, WAIT_MS);
      }
      await kvorum("compose", "-p", mode, "-f", "mode.yaml", "down");
    });

  it("updates the running replicas while another has lost its node", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const listTasks = (): Promise<string> =>
      cluster.manager.docker(
        "service",
        "ps",
        "shop_web",
        "--filter=desired-state=running",
        "--format={{.Name}} {{.Node}} {{.CurrentState}}",
      );
    // The highest replica is updated first. The manager must stay, so this is the highest on a worker.
    const line = (await listTasks())
      .split("\n")
      .sort()
      .findLast((each) => !each.includes(" h1 "));
    const lost = cluster.hosts.find(({ name }) => line?.includes(` ${name} `)) ?? assert.fail(line);
    await lost.kill();
    await until("a replica is pending", async () => /Pending/.test(await listTasks()), WAIT_MS);
    writeRelease("v5", 200, "rollback");
    await kvorum("compose", "up", "-d");
    await untilServed("v5");
    await untilUpdate("shop_web", "completed");
    await untilUpdate("shop_cache", "completed");
    await lost.start();
    await kvorum("compose", "up", "--wait");
    await untilServed("v5");
  });
});
