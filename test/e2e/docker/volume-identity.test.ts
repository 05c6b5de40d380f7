// PostgreSQL on a disk that is not mounted after a reboot, on one of three hosts.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { oldProgram, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { missingForSite, Site } from "./bad-day/site.ts";
import { buildPostgresArchive, POSTGRES_DATA, POSTGRES_ENV } from "./postgres-cluster.ts";

const REPLACED = /is missing on node h2, and an empty directory is in its place/;
const UNMOUNTED = /is missing on node h2; mount its disk at \S+pgdisk,/;

describe("a database whose data is replaced by an empty directory", { timeout: 1_100_000 }, () => {
  let site: Site;
  let mountPoint: string;

  const runOnHost = (script: string): Promise<string> =>
    site.host("h2").command("sh", "-ec", `cd ${site.directory}; ${script}`);
  const findContainer = (): Promise<string> => site.host("h2").engine("ps", "-qf", "name=shop_db");
  const query = (sql: string): Promise<string> =>
    untilSucceeds("the database answers", async () =>
      site.host("h2").engine("exec", await findContainer(), "psql", "-Atc", sql),
    );
  const countRows = (): Promise<string> => query("select count(*) from orders");
  const countTables = (): Promise<string> => query("select count(*) from pg_stat_user_tables");

  function deploy(source: string): Promise<string> {
    const db = {
      image: "postgres:test",
      pull_policy: "never",
      restart: "always",
      command: ["start-postgres"],
      environment: { ...POSTGRES_ENV, PGDATA: `${POSTGRES_DATA}/pgdata` },
      volumes: [`${source}:${POSTGRES_DATA}`, `${site.directory}/logs:/logs`],
      labels: { "kvorum.backup.stop": "true", "kvorum.backup.mounts": POSTGRES_DATA },
      deploy: {
        labels: { "kvorum.volumes.mounts": mountPoint },
        placement: { constraints: ["node.hostname==h2"] },
      },
    };
    const project = { name: "shop", services: { db }, volumes: { pg: {} } };
    site.write("compose.yaml", JSON.stringify(project));
    return site.shell("kvorum compose up -d 2>&1");
  }

  /** Runs a script on the database's host while the database is stopped. */
  async function runWhileStopped(script: string): Promise<void> {
    await site.shell("kvorum compose stop");
    await runOnHost(script);
    await site.shell("kvorum compose start");
  }

  async function upgradeAgents(...names: readonly string[]): Promise<void> {
    for (const host of names.map((name) => site.host(name))) {
      await host.stopAgent();
      host.program = PROGRAM;
      await host.startAgent();
    }
    await untilSucceeds("the cluster has a leader", () => site.host("h1").docker("node", "ls"));
  }

  async function waitForProblem(pattern: RegExp): Promise<string> {
    const readStatus = (): Promise<string> => site.shell("kvorum status || true");
    await until("status reports the data", async () => pattern.test(await readStatus()), 120_000);
    assert.equal(await findContainer(), "");
    return readStatus();
  }

  async function startSite(program: string): Promise<void> {
    site = new Site(3);
    mountPoint = join(site.directory, "pgdisk");
    await site.start("1h", program);
    const archive = await buildPostgresArchive(site.directory);
    await site.host("h2").engine("import", archive, "postgres:test");
    await runOnHost("mkdir disk pgdisk logs; touch logs/1; mount --bind disk pgdisk");
    await site.shell("kvorum backup init");
  }

  after(() => site?.[Symbol.asyncDispose]());

  it("keeps its container in an upgrade from the previous release", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    const previous = await oldProgram(t, PREVIOUS_BUILD);
    if (previous === undefined) return;
    await startSite(previous);
    await deploy(mountPoint);
    await query("create table orders as select generate_series(1, 100)");
    await site.shell(`kvorum volume backup ${mountPoint}`);
    await countRows();
    const readStart = async (): Promise<string> =>
      site
        .host("h2")
        .engine("inspect", "-f", "{{.Id}} {{.State.StartedAt}}", await findContainer());
    const start = await readStart();
    await upgradeAgents("h2");
    await untilSucceeds("the node has recorded the disk", () =>
      site.shell("grep -r pgdisk h2/k --include disks.json"),
    );
    assert.equal(await readStart(), start);
    // The backup makes the new agent start the database under the old leader.
    await site.shell(`kvorum volume backup ${mountPoint}`);
    await countRows();
    const restart = await readStart();
    await upgradeAgents("h1", "h3");
    assert.match(await deploy(mountPoint), /shop_db is up to date/);
    assert.equal(await readStart(), restart);
  });

  it("starts without a helper after its logs are deleted", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await site.host("h2").engine("image", "prune", "-af");
    await runWhileStopped("rm -r logs");
    assert.equal(await countRows(), "100");
    assert.doesNotMatch(await site.host("h2").engine("images"), /volume-worker/);
  });

  it("waits after a reboot, saves no backup, and starts once the disk is mounted", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await site.host("h2").kill();
    await site.host("h2").start();
    const status = await waitForProblem(REPLACED);
    const why = await site.shell("kvorum why shop_db");
    for (const output of [status, why]) {
      assert.match(output, /mount its disk.*kvorum volume adopt --empty \S+pgdisk@h2/);
      assert.match(output, /kvorum volume restore/);
    }
    assert.match(await site.shell("kvorum volume ls"), /pgdisk .* missing/);
    await assert.rejects(site.shell(`kvorum volume backup ${mountPoint}`), REPLACED);
    assert.equal(await runOnHost("ls -A pgdisk"), "");
    await runOnHost("mount --bind disk pgdisk");
    assert.equal(await countRows(), "100");
  });

  it("waits after compose down, and keeps the stray files in the mount point", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await site.shell("kvorum compose down");
    await runOnHost("umount pgdisk; echo x > pgdisk/stray");
    await deploy(mountPoint).catch((error: unknown) => assert.match(String(error), UNMOUNTED));
    await waitForProblem(UNMOUNTED);
    await assert.rejects(site.shell(`kvorum volume restore ${mountPoint}`), /--force/);
    assert.equal(await runOnHost("ls -A pgdisk"), "stray\n");
    await runOnHost("rm pgdisk/stray; mount --bind disk pgdisk");
    assert.equal(await countRows(), "100");
    await site.shell(`kvorum volume backup ${mountPoint}`);
  });

  it("starts on a copy in another file system once that is adopted", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await runWhileStopped("umount pgdisk; cp -a disk copy; mount --bind copy pgdisk");
    await waitForProblem(/mount the earlier disk/);
    await site.shell(`kvorum volume adopt ${mountPoint}@h2`);
    assert.equal(await countRows(), "100");
  });

  it("restores the backup into the empty directory without --force", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await site.shell(`kvorum volume backup ${mountPoint}`);
    await runWhileStopped("umount pgdisk");
    await waitForProblem(REPLACED);
    await site.shell("kvorum volume restore --missing");
    assert.equal(await countRows(), "100");
  });

  it("starts without a deleted directory after adopt --empty", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await runWhileStopped("rm -r pgdisk");
    await waitForProblem(/pgdisk is missing on node h2; mount its disk/);
    await site.shell(`kvorum volume adopt --empty ${mountPoint}@h2`);
    assert.equal(await countTables(), "0");
  });

  it("waits if a disk that is mounted after adopt --empty hides the new files", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    await runWhileStopped("mount --bind disk pgdisk");
    await waitForProblem(/now leads to the disk at \S+pgdisk/);
    await runOnHost("umount pgdisk");
    assert.equal(await countTables(), "0");
  });

  it("reports a named volume whose directory was replaced", async (t) => {
    if (missingForSite) return cannotRun(t, missingForSite);
    assert.match(await deploy("pg"), /data stays in \S+pgdisk@h2/);
    const volume = "h2/d/volumes/shop_pg/_data";
    await untilSucceeds("the new task runs", () => runOnHost(`ls ${volume}/pgdata`));
    await query("create table orders as select 1");
    await site.shell("kvorum volume backup shop_pg");
    await runWhileStopped(`mv ${volume} lost; mkdir ${volume}`);
    assert.equal(await countTables(), "0");
    const readStatus = (): Promise<string> => site.shell("kvorum status || true");
    await until("status reports it", async () => /started empty/.test(await readStatus()), 120_000);
    assert.match(await site.shell("kvorum volume backup shop_pg 2>&1"), /may have started empty/);
  });
});
