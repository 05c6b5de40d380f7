// The database's node loses its agent, and then its power, while visitors insert rows.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import type { Host } from "./host.ts";
import {
  missingForPostgres as MISSING,
  POSTGRES_DATA,
  POSTGRES_IMAGE,
  PostgresCluster,
} from "./postgres-cluster.ts";

const DEADLINE_MS = 180_000;
const REQUEST_INTERVAL_MS = 200;
const INSERT_PATH = "/cgi-bin/insert";
const SERVER_SCRIPT = `trap exit TERM; mkdir -p /www/cgi-bin; cd /www; echo ok > index.html
cat > .${INSERT_PATH} <<END
#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
psql -h db -XqAtc "insert into visits values (1) returning 'ok'" 2>&1
END
chmod +x .${INSERT_PATH}; httpd; sleep 9999 & wait`;

const image = { image: POSTGRES_IMAGE, pull_policy: "never" };
const db = {
  ...image,
  volumes: [`pg:${POSTGRES_DATA}`],
  ports: ["5432:5432"],
  deploy: { placement: { constraints: ["node.hostname==h3"] } },
};
const web = {
  ...image,
  command: ["sh", "-c", SERVER_SCRIPT],
  depends_on: ["db"],
  healthcheck: { test: "wget -qO- 127.0.0.1", interval: "5s", retries: 60 },
  deploy: { replicas: 3, labels: { "kvorum.route": "/:80" } },
};
const worker = {
  ...image,
  command: ["sh", "-c", "trap exit TERM; sleep 9999 & wait"],
  depends_on: ["db"],
  deploy: { placement: { constraints: ["node.hostname==h1"] } },
};

describe("a project whose database has no agent", { timeout: 900_000 }, () => {
  let cluster: PostgresCluster;
  let home: Host;

  function step(title: string, run: (t: TestContext) => Promise<void>): void {
    it(title, async (t) => (MISSING ? cannotRun(t, MISSING) : run(t)));
  }

  /** Lists a service's containers on the hosts that have power. */
  async function listContainers(service: string): Promise<string[]> {
    const lists = cluster.hosts
      .filter(({ isBooted }) => isBooted)
      .map((host) => host.engine("ps", "-qf", `name=^shop_${service}`));
    return (await Promise.all(lists)).flatMap((list) => list.split("\n").filter(Boolean)).sort();
  }

  async function waitForHome(state: "ready" | "down"): Promise<void> {
    const read = () => cluster.manager.docker("node", "inspect", "-f", "{{.Status.State}}", "h3");
    await until(`the node is ${state}`, async () => (await read()) === state, DEADLINE_MS, 500);
  }

  async function visit(path: string): Promise<void> {
    const signal = AbortSignal.timeout(20_000);
    const response = await fetch(`http://${cluster.manager.address}${path}`, { signal });
    assert.equal(await response.text(), "ok\n");
  }

  /** Sends requests during `run` and 50 more after it, and asserts that all of them succeed. */
  async function underLoad(t: TestContext, path: string, run: () => Promise<void>): Promise<void> {
    const failures: string[] = [];
    const requests: Promise<unknown>[] = [];
    const send = () => requests.push(visit(path).catch((error) => failures.push(String(error))));
    const timer = setInterval(send, REQUEST_INTERVAL_MS);
    try {
      await run();
      const wanted = requests.length + 50;
      await until("the requests are sent", () => requests.length >= wanted, DEADLINE_MS);
    } finally {
      clearInterval(timer);
      await Promise.all(requests);
    }
    t.diagnostic(`${failures.length} of ${requests.length} requests failed`);
    assert.deepEqual(failures, []);
  }

  before(async () => {
    if (MISSING) return;
    cluster = new PostgresCluster();
    await cluster.startHosts();
    await cluster.formSwarm();
    home = cluster.host("h3");
    const file = { name: "shop", services: { db, web, worker }, volumes: { pg: {} } };
    writeFileSync(join(cluster.directory, "compose.yaml"), JSON.stringify(file));
    await cluster.shell("kvorum swarm update --restart-grace 1s; kvorum compose up --wait");
    await untilSucceeds("the table exists", () =>
      cluster.query("create table if not exists visits (n int)"),
    );
    await untilSucceeds("every replica inserts", () =>
      Promise.all(cluster.hosts.map(() => visit(INSERT_PATH))),
    );
    assert.notEqual(await home.engine("ps", "-qf", "name=^shop_web"), "");
  });
  after(() => cluster?.[Symbol.asyncDispose]());

  step("keeps its replicas and fails no insert when the agent is killed", async (t) => {
    const replicas = await listContainers("web");
    await underLoad(t, INSERT_PATH, async () => {
      home.signalAgent("SIGKILL");
      await waitForHome("down");
      assert.match(await cluster.shell("kvorum why shop_web || true"), /cannot reach shop_db/);
    });
    assert.deepEqual(await listContainers("web"), replicas);
  });

  step("refuses a restart, but replaces a task with --force-recreate", async () => {
    const [previous] = await listContainers("worker");
    await assert.rejects(cluster.shell("kvorum compose restart worker"), /cannot reach shop_db/);
    await cluster.shell("timeout 120 kvorum compose up --wait --force-recreate --no-deps worker");
    const current = await listContainers("worker");
    assert.ok(current.some((id) => id !== previous));
  });

  step("fails over when the machine of a stopped agent loses power", async (t) => {
    const replicas = await listContainers("web");
    await home.startAgent();
    await waitForHome("ready");
    await underLoad(t, INSERT_PATH, async () => {
      await home.stopAgent();
      await waitForHome("down");
    });
    assert.deepEqual(await listContainers("web"), replicas);
    await underLoad(t, "/", async () => {
      await home.kill();
      const hasFailedOver = async () => (await listContainers("web")).length === replicas.length;
      await until("the replica is replaced", hasFailedOver, DEADLINE_MS, 500);
    });
    await cluster.shell("kvorum compose restart worker");
  });

  step("ends the hold when the database's container ends on a machine that answers", async () => {
    const restartWorker = () => cluster.shell("kvorum compose restart worker");
    await home.start();
    await untilSucceeds("the database is back", () => visit(INSERT_PATH), DEADLINE_MS);
    await home.stopAgent();
    await waitForHome("down");
    await assert.rejects(restartWorker(), /cannot reach shop_db/);
    await home.engine("kill", ...(await listContainers("db")));
    await untilSucceeds("the hold has ended", restartWorker, DEADLINE_MS, 3_000);
  });
});
