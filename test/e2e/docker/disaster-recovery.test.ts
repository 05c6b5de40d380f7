// The life of a database, from docker compose to a restore onto new machines as
// docs/reference/backup.md describes it. The steps depend on each other.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, describe, it, type TestContext } from "node:test";
import type { StoredBackup } from "../../../src/model/workload/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { FAST_ELECTION_HCL } from "./host.ts";
import {
  missingForPostgres,
  POSTGRES_DATA,
  POSTGRES_IMAGE,
  PostgresCluster,
  WriteLoad,
} from "./postgres-cluster.ts";

const PROGRAMS = {
  compose: findCurrentProgram("compose", "docker-compose"),
  kubectl: findCurrentProgram("kubectl"),
  rclone: findCurrentProgram("rclone"),
  restic: process.env["KVORUM_TEST_RESTIC"] ?? findCurrentProgram("restic"),
};
const MISSING = missingForPostgres ?? Object.entries(PROGRAMS).find(([, path]) => !path)?.[0];
const [ACCESS_KEY, SECRET_KEY, PASSWORD] = ["example-id", "example-secret", "example-password"];
const WAIT_MS = 120_000;

const BACKUP_LABELS = {
  "kvorum.backup": "24h",
  "kvorum.backup.stop": "true",
  "kvorum.backup.hook": `pg_dump -f ${POSTGRES_DATA}/dump.sql`,
};

const createProject = (labels: Readonly<Record<string, string>>): string =>
  JSON.stringify({
    name: "shop",
    services: {
      db: {
        image: POSTGRES_IMAGE,
        pull_policy: "never",
        ports: ["5432:5432"],
        volumes: [`data:${POSTGRES_DATA}`],
      },
    },
    volumes: { data: { labels } },
  });

const STATEFUL_SET = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "notes" },
  spec: {
    serviceName: "notes",
    selector: { matchLabels: { app: "notes" } },
    template: {
      metadata: { labels: { app: "notes" } },
      spec: {
        containers: [
          {
            name: "notes",
            image: POSTGRES_IMAGE,
            imagePullPolicy: "Never",
            command: ["sh", "-c", "trap exit TERM; sleep 1000 & wait"],
            volumeMounts: [{ name: "data", mountPath: "/data" }],
          },
        ],
      },
    },
    volumeClaimTemplates: [
      {
        metadata: {
          name: "data",
          annotations: {
            "kvorum.backup": "24h",
            "kvorum.backup.hook": "cat /data/note > /data/copy",
          },
        },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      },
    ],
  },
};
const CLAIM = "default/data-notes-0";

/** Three hosts, and an S3 server whose files in `store` outlive them. */
class Site implements AsyncDisposable {
  readonly cluster = new PostgresCluster();
  #s3: RunningProgram | undefined;

  async start(store: string): Promise<void> {
    const { cluster } = this;
    // Nothing expires. At this interval, a slow machine would spend much of its time deleting
    // snapshots, under an exclusive lock that the backups of volumes wait for.
    await cluster.startHosts(() => [
      `-hcl=${FAST_ELECTION_HCL}`,
      `-hcl=backup {
        repository = "s3:http://${cluster.spare.address}:9000/backups"
        password_file = "${store}/password"
        environment_file = "${store}/s3.env"
        interval = "20s"
        retain = 0
      }`,
    ]);
    const { address, namespace } = cluster.spare;
    execFileSync("ip", ["-n", namespace, "route", "del", "default"]);
    this.#s3 = new RunningProgram({
      command: PROGRAMS.rclone ?? "",
      // One step renames files in the store, so the cache must expire. With 0, rclone cleans it in
      // a busy loop that starves requests.
      args: ["serve", "s3", `--addr=${address}:9000`, "--dir-cache-time=1s", join(store, "s3")],
      env: { RCLONE_AUTH_KEY: `"${ACCESS_KEY},${SECRET_KEY}"`, RCLONE_CONFIG: "/dev/null" },
      logFile: join(cluster.directory, "s3.log"),
      namespace,
    });
  }

  kubectl(args: string): Promise<string> {
    return this.cluster.shell(`[ -s kubeconfig ] || kvorum kubeconfig > kubeconfig
      ${PROGRAMS.kubectl} --kubeconfig kubeconfig --cache-dir kube ${args}`);
  }

  inPod(script: string): Promise<string> {
    const run = async (): Promise<string> => this.kubectl(`exec notes-0 -- sh -c '${script}'`);
    return untilSucceeds("the pod runs a command", run, WAIT_MS, 500);
  }

  async listBackups(): Promise<readonly StoredBackup[]> {
    return JSON.parse(await this.cluster.shell("kvorum backup ls --json"));
  }

  async read(path: string): Promise<string> {
    return this.cluster.shell(`curl -sf "http://$KVORUM_HTTP_ADDR${path}"`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#s3?.kill();
    await this.cluster[Symbol.asyncDispose]();
  }
}

describe("a Compose project and a StatefulSet", { timeout: 900_000 }, () => {
  const store = createTempDirectory("s3");
  let site = new Site();
  let acknowledged: readonly number[] = [];
  let lostClusterId = "";
  const step = (title: string, run: (cluster: PostgresCluster) => Promise<void>): void =>
    void it(title, (t: TestContext) => (MISSING ? cannotRun(t, MISSING) : run(site.cluster)));
  const deploy = (cluster: PostgresCluster, labels: Record<string, string>): Promise<string> => {
    writeFileSync(join(cluster.directory, "compose.yaml"), createProject(labels));
    return cluster.shell("kvorum compose up -d");
  };
  const query = (sql: string): Promise<string> =>
    untilSucceeds("the database answers", () => site.cluster.query(sql), WAIT_MS, 200);

  after(() => site[Symbol.asyncDispose]());

  step("take over the data of docker compose", async (cluster) => {
    process.env["PATH"] = `${dirname(PROGRAMS.restic ?? "")}:${process.env["PATH"]}`;
    mkdirSync(join(store, "s3"));
    writeFileSync(join(store, "password"), PASSWORD);
    const credentials = `AWS_ACCESS_KEY_ID=${ACCESS_KEY}\nAWS_SECRET_ACCESS_KEY=${SECRET_KEY}\n`;
    writeFileSync(join(store, "s3.env"), credentials);
    await site.start(store);
    const host = cluster.host("h2");
    const file = join(cluster.directory, "compose.yaml");
    writeFileSync(file, createProject({}));
    const engine = `DOCKER_HOST=unix://${cluster.directory}/2/s`;
    const compose = (...args: string[]): Promise<string> =>
      host.command("env", engine, PROGRAMS.compose ?? "", "-f", file, ...args);
    await compose("up", "-d");
    const sql = "create table orders as select 'from docker compose' as item";
    const create = (): Promise<string> => host.engine("exec", "shop-db-1", "psql", "-c", sql);
    await untilSucceeds("the database takes a write", create, WAIT_MS, 500);
    await compose("down");

    await cluster.formSwarm();
    await deploy(cluster, {});
    assert.equal(await query("select item from orders"), "from docker compose");
  });

  step("lose no acknowledged write when the database's node is drained", async (cluster) => {
    await using load = new WriteLoad(cluster);
    await load.waitForWrites();
    const output = await cluster.shell("kvorum node update --availability drain --move-volumes h2");
    assert.match(output, /shop_data .*from h2 to h[13]/);
    await load.waitForWrites();
    acknowledged = [...load.acknowledged];
    assert.deepEqual(await load.listLost(), []);
  });

  step("report a failed hook, and save nothing for it", async (cluster) => {
    await cluster.shell("kvorum backup init");
    writeFileSync(join(cluster.directory, "notes.json"), JSON.stringify(STATEFUL_SET));
    await site.kubectl("apply -f notes.json");
    await site.inPod("echo started");
    await assert.rejects(
      cluster.shell(`kvorum volume backup ${CLAIM}`),
      /hook failed: exit code 1: cat: /,
    );
    assert.match(await site.read("/v1/internal/ui/overview"), /"backup-missed"/);
    const metrics = await site.read("/v1/agent/metrics?format=prometheus");
    assert.match(metrics, /^consul_volume_backup_missed\{volume="default\/data-notes-0"\} 1$/m);
    assert.equal(await cluster.shell(`kvorum backup ls --json ${CLAIM}`), "[]\n");

    await site.inPod("echo remember | tee /data/note");
    assert.match(await cluster.shell(`kvorum volume backup ${CLAIM}`), /saved as backup/);
  });

  step("are backed up on schedule, and the stopped database comes back", async (cluster) => {
    await deploy(cluster, { ...BACKUP_LABELS, "kvorum.backup": "10s" });
    const isSaved = async (): Promise<boolean> => {
      const status = await site.read("/v1/backup/volumes?volume=shop_data");
      return status.includes("savedAt") || assert.fail(status);
    };
    await until("the database has a backup", isSaved, WAIT_MS, 200);
    await deploy(cluster, BACKUP_LABELS);
    const deployedAt = Date.now();
    assert.equal(await query("select item from orders"), "from docker compose");
    const findSnapshot = async (): Promise<StoredBackup | undefined> =>
      (await site.listBackups()).find(({ kind, time }) => kind === "cluster" && time > deployedAt);
    lostClusterId = (await until("the cluster has a backup", findSnapshot, WAIT_MS, 2_000))
      .clusterId;

    const logs = cluster.hosts.map((_, at) =>
      readFileSync(join(cluster.directory, `${at + 1}`, "agent.log"), "utf8"),
    );
    for (const text of [...logs, await site.read("/v1/agent/self")])
      assert.doesNotMatch(text, new RegExp(`${SECRET_KEY}|${PASSWORD}`));
  });

  step("wait for their data on new machines, after all old ones are destroyed", async () => {
    await site[Symbol.asyncDispose]();
    site = new Site();
    const { cluster } = site;
    await site.start(store);
    await cluster.formSwarm();
    const snapshot = (await site.listBackups()).findLast(
      ({ kind, clusterId }) => kind === "cluster" && clusterId === lostClusterId,
    );
    await cluster.shell(`kvorum backup get ${snapshot?.id.slice(0, 8)} cluster.snap
      kvorum snapshot restore cluster.snap`);
    const isWaiting = async (): Promise<boolean> =>
      (await site.read("/v1/internal/ui/overview")).match(/"Message": ?"[^"]*is missing on node/g)
        ?.length === 2;
    await until("both workloads wait for their data", isWaiting, WAIT_MS, 200);
    for (const host of cluster.hosts) assert.equal(await host.engine("volume", "ls", "-q"), "");
  });

  step("come back with the data of the backup", async (cluster) => {
    const output = await cluster.shell("kvorum volume restore --missing");
    assert.equal(output.match(/restored from backup/g)?.length, 2, output);
    // The database's image is in no registry, so the project must deliver it again.
    await deploy(cluster, BACKUP_LABELS);
    assert.equal(await query("select item from orders"), "from docker compose");
    const stored = (await query("select n from writes")).split("\n").map(Number);
    assert.deepEqual(
      acknowledged.filter((number) => !stored.includes(number)),
      [],
    );
    const readDump = (): Promise<string> =>
      cluster.shell(`kvorum service exec shop_db cat ${POSTGRES_DATA}/dump.sql`);
    assert.match(
      await untilSucceeds("the dump can be read", readDump, WAIT_MS, 500),
      /from docker compose/,
    );
    assert.equal(await site.inPod("cat /data/note /data/copy"), "remember\nremember\n");
  });

  step("keep their data when a restore is refused or fails", async (cluster) => {
    await site.inPod("echo newer | tee /data/note");
    await assert.rejects(cluster.shell(`kvorum volume restore ${CLAIM}`), /use --force/);
    const foreign = (await site.listBackups()).find(({ name }) => name === "shop_data")?.id;
    const restore = (flags: string): Promise<string> =>
      cluster.shell(`kvorum volume restore --force ${flags} ${CLAIM}`);
    await assert.rejects(restore(`--backup ${foreign}`), /backup \w+ not found/);
    const data = join(store, "s3/backups/data");
    renameSync(data, `${data}.lost`);
    await assert.rejects(restore(""), /restic: /);
    assert.equal(await site.inPod("ls -A /data | xargs; cat /data/note"), "copy note\nnewer\n");
  });
});
