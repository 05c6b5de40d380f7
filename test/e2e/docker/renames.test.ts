// Renames and refused stops on three hosts, while pgbench writes to PostgreSQL.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { sleep, until, untilSucceeds } from "../../support/until.ts";
import { PGBENCH_SUMS } from "./bad-day/site.ts";
import type { Host } from "./host.ts";
import { Pgbench } from "./pgbench.ts";
import {
  missingForPostgres as MISSING,
  POSTGRES_DATA,
  POSTGRES_IMAGE,
  PostgresCluster,
} from "./postgres-cluster.ts";

const db = {
  // The manager lacks this tag, so it cannot deliver the image to a node that loses it.
  image: "postgres:workers",
  pull_policy: "never",
  volumes: [`pg:${POSTGRES_DATA}`],
  ports: ["5432:5432"],
  healthcheck: { test: "pg_isready -h 127.0.0.1", interval: "2s", retries: 60 },
  stop_grace_period: "60s",
  deploy: { placement: { constraints: ["node.role==worker"] } },
};
const web = {
  image: POSTGRES_IMAGE,
  pull_policy: "never",
  command: [
    "sh",
    "-c",
    "trap exit TERM; sleep 3; echo ok > /tmp/index.html; httpd -h /tmp; sleep 9999 & wait",
  ],
  healthcheck: { test: "wget -qO- 127.0.0.1", interval: "3s", retries: 60 },
  deploy: { replicas: 3, labels: { "kvorum.route": "shop.example.com:80" } },
};

describe("a project under pgbench", { timeout: 900_000 }, () => {
  let cluster: PostgresCluster;
  let load: Pgbench;
  let home: Host;

  function up(services: object, { name = "shop", flags = "--wait" } = {}): Promise<string> {
    const file = { name, services, volumes: { pg: { name: "shop_pg" } } };
    writeFileSync(join(cluster.directory, "compose.yaml"), JSON.stringify(file));
    return cluster.shell(`kvorum compose up --remove-orphans ${flags} 2>&1`);
  }

  async function listContainers(name = "shop_"): Promise<string[]> {
    const lists = cluster.hosts.map((host) => host.engine("ps", "-qf", `name=^${name}`));
    return (await Promise.all(lists)).flatMap((list) => list.split("\n").filter(Boolean)).sort();
  }

  function visit({ address }: Host): Promise<string> {
    return cluster.shell(`curl -fsS --noproxy '*' -H 'Host: shop.example.com' http://${address}/`);
  }

  /** Declares a test after which the database must have every acknowledged write. */
  function step(title: string, run: () => Promise<void>): void {
    it(title, async (t) => {
      if (MISSING) return cannotRun(t, MISSING);
      await run();
      await load.waitForWrites();
      assert.deepEqual(await load.listLost(), []);
      assert.match(await cluster.query(PGBENCH_SUMS), /^(-?\d+)(\|\1)+$/);
      t.diagnostic(`${load.acknowledged.length} acknowledged transactions`);
    });
  }

  before(async () => {
    if (MISSING) return;
    cluster = new PostgresCluster();
    await cluster.startHosts();
    for (const host of cluster.hosts.slice(1)) await host.engine("tag", POSTGRES_IMAGE, db.image);
    await cluster.formSwarm();
    await cluster.shell("kvorum swarm update --dispatcher-heartbeat 10s --restart-grace 1s");
    await up({ db, web });
    const nodes = await cluster.shell("kvorum service ps shop_db --format '{{.Node}}'");
    home = cluster.host(nodes.split("\n")[0] ?? "");
    load = await Pgbench.start(cluster);
  });
  after(async () => {
    await load?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  step("restarts nothing when a mistyped tag is undone", async () => {
    const containers = await listContainers();
    await assert.rejects(up({ db: { ...db, image: "postgres:typo" }, web }));
    await up({ db, web });
    assert.deepEqual(await listContainers(), containers);
  });

  step("stops nothing for a restart or a rename without the image", async () => {
    const containers = await listContainers();
    await home.engine("rmi", "--force", db.image);
    try {
      await assert.rejects(cluster.shell("kvorum compose restart db"), /nothing was stopped/);
      await assert.rejects(up({ postgres: db, web }), { stdout: /nothing was stopped/ });
    } finally {
      await home.engine("tag", POSTGRES_IMAGE, db.image);
    }
    assert.deepEqual(await listContainers(), containers);
  });

  step("stops nothing for a move to a short disk", async () => {
    const containers = await listContainers();
    const target = cluster.host(home.name === "h2" ? "h3" : "h2");
    const volumes = `${await target.engine("info", "-f", "{{.DockerRootDir}}")}/volumes`;
    await target.command("mount", "-t", "tmpfs", "-o", "size=10m", "tmpfs", volumes);
    await assert.rejects(
      cluster.shell(`kvorum volume move shop_pg ${target.name}`),
      /not enough disk space/,
    );
    assert.deepEqual(await listContainers(), containers);
    await until(
      "no volume remains",
      async () => (await target.engine("volume", "ls", "-q")) === "",
    );
    await target.command("umount", "--lazy", volumes);
  });

  step("keeps the replicas while the database's agent is stopped", async () => {
    const containers = await listContainers();
    await home.stopAgent();
    try {
      await until("the node is down", () => cluster.shell("kvorum node ls | grep Down"), 120_000);
      const output = await up(
        { db, web: { ...web, environment: ["V=2"] } },
        { flags: "-d --no-deps web" },
      );
      assert.match(output, /new tasks cannot reach shop_db/);
      assert.deepEqual(await listContainers(), containers);
      await up({ db, web }, { flags: "-d --no-deps web" });
    } finally {
      await home.startAgent();
    }
    await until(
      "the node is back",
      async () => !/Down/.test(await cluster.shell("kvorum node ls")),
    );
    await up({ db, web });
    assert.deepEqual(await listContainers(), containers);
  });

  step("loses no write when the database's service is renamed", async () => {
    await up({ postgres: db, web });
    assert.deepEqual(await listContainers("shop_db"), []);
  });

  step("fails no request when the routed service is renamed", async () => {
    await untilSucceeds("the route works", () => Promise.all(cluster.hosts.map(visit)));
    let isDone = false;
    const failures: unknown[] = [];
    const browse = async (host: Host): Promise<void> => {
      for (; !isDone; await sleep(200)) await visit(host).catch((error) => failures.push(error));
    };
    const renamed = up({ postgres: db, app: web }).finally(() => (isDone = true));
    await Promise.all([renamed, ...cluster.hosts.map(browse)]);
    assert.deepEqual(failures, []);
    assert.deepEqual(await listContainers("shop_web"), []);
  });

  step("loses no write when the project is renamed", async () => {
    await cluster.shell("kvorum compose down");
    assert.match(
      await up({ postgres: db, app: web }, { name: "store" }),
      /passes from project shop/,
    );
    await cluster.shell("kvorum compose -p shop down --volumes; kvorum compose restart postgres");
  });
});
