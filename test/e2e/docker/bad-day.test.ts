// A bad day of a site with nginx, a Node application and PostgreSQL. The steps depend on each other.
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { basename, join } from "node:path";
import { after, before, describe, it } from "node:test";
import type { ReportedProblem } from "../../../src/model/index.ts";
import type { StoredBackup } from "../../../src/model/workload/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { sleep, until, untilSucceeds } from "../../support/until.ts";
import { missingForSite, PGBENCH_SUMS, readRecipe, Site } from "./bad-day/site.ts";
import { type Activity, runClient, Visitor } from "./bad-day/visitor.ts";
import { loadImages, missingForImages } from "./compose-week/images.ts";
import type { Host } from "./host.ts";
import { buildPostgresArchive, POSTGRES_ENV } from "./postgres-cluster.ts";
import { Registry } from "./registry.ts";

const MISSING = missingForSite ?? missingForImages;
const FILES = ["bad-day/app.mjs", "bad-day/compose.override.yaml", "compose-week/shop/nginx.conf"];
const NEEDS_DATABASE: readonly Activity[] = ["orders", "pgbench"];
const DATABASE_OUTAGE_MS = 20_000;
const AGENT_OUTAGE_MS = 60_000;
const NO_PROBLEM = /^$/;

describe("a site on a bad day", { timeout: 1_100_000 }, () => {
  let site: Site;
  let registry: Registry;
  let registryPort: number;
  let visitor: Visitor;
  let databaseHost: Host;
  let otherWorker: Host;

  const query = (sql: string): Promise<string> =>
    runClient(site.host("h1").address, "psql", "-XAtc", sql);
  const countTransactions = async (): Promise<number> =>
    Number(await query("select count(*) from pgbench_history"));
  const listContainers = (service: string): Promise<string[]> =>
    Promise.all(
      site.hosts.map((host) =>
        host.engine("ps", "-qf", `name=shop_${service}`, "-f", "health=healthy"),
      ),
    );
  const findVolumeHost = async (): Promise<Host> =>
    site.host((await site.shell("kvorum volume ls -f state=in-use --format '{{.Node}}'")).trim());

  /**
   * Waits until exactly the `failing` activities fail, and `status` has the `expected` problems. It
   * must call a service's problem critical if, and only if, the visitor sees a failure.
   */
  async function expectState(expected: RegExp, failing: readonly Activity[] = []): Promise<void> {
    await until("status agrees with the visitor", async () => {
      assert.deepEqual(await visitor.listFailing(), failing);
      const output = await site.shell("kvorum status -format json || true");
      const { Problems }: { Problems: readonly ReportedProblem[] } = JSON.parse(output);
      const current = Problems.flatMap((one) => [one, ...(one.Effects ?? [])]).filter(
        ({ Recovered }) => !Recovered,
      );
      const text = current
        .map((one) => `${one.Severity} ${one.Service || one.Node} ${one.Code}: ${one.Message}`)
        .join("\n");
      assert.match(text, expected);
      assert.equal(/^critical shop_/m.test(text), failing.length > 0, text);
      return true;
    });
  }

  /** Declares a step during which only the `excused` activities may fail. */
  function step(title: string, excused: readonly Activity[], run: () => Promise<void>): void {
    it(title, async (t) => {
      if (MISSING) return cannotRun(t, MISSING);
      await run();
      assert.deepEqual(visitor.takeFailures(excused), []);
    });
  }

  async function startMachines(): Promise<void> {
    await site.start("1m");
    await loadImages(site.directory, site.hosts, ["nginx", "node"]);
  }

  before(async () => {
    if (MISSING) return;
    site = new Site(3);
    registry = new Registry(await buildPostgresArchive(site.directory));
    registryPort = await registry.listen(site.network.outside);
    for (const path of FILES)
      copyFileSync(join(import.meta.dirname, path), join(site.directory, basename(path)));
    site.write("compose.yaml", readRecipe("PostgreSQL"));
    site.write(".env", `REGISTRY=${site.network.outside}:${registryPort}`);
    const variables = Object.entries(POSTGRES_ENV).map((entry) => entry.join("="));
    site.write("postgres.env", variables.join("\n"));
    await startMachines();
    await site.shell("kvorum backup init; kvorum compose up -d --wait");
    await untilSucceeds("the tables exist", () =>
      runClient(site.host("h1").address, "pgbench", "-iq"),
    );
    databaseHost = await findVolumeHost();
    otherWorker = site.host(databaseHost.name === "h2" ? "h3" : "h2");
    visitor = new Visitor(site.host("h1").address);
  });

  after(async () => {
    await visitor?.[Symbol.asyncDispose]();
    await registry?.[Symbol.asyncDispose]();
    await site?.[Symbol.asyncDispose]();
  });

  step("serves through a broken release", [], async () => {
    await expectState(NO_PROBLEM);
    await site.shell("RELEASE=broken kvorum compose up -d || true");
    await expectState(/shop_app update-paused/);
  });

  step("keeps its working replicas through a database restart", NEEDS_DATABASE, async () => {
    const replicas = await listContainers("app");
    await site.shell("kvorum compose stop db");
    await Promise.all([sleep(DATABASE_OUTAGE_MS), expectState(/shop_app/, NEEDS_DATABASE)]);
    await site.shell("kvorum compose start db");
    await expectState(/shop_app update-paused/);
    await until(
      "the same replicas are healthy",
      async () => String(await listContainers("app")) === String(replicas),
    );
  });

  step("serves through a rollback", [], async () => {
    await site.shell("kvorum service rollback -d shop_app");
    await expectState(NO_PROBLEM);
  });

  step("serves through a restart of dockerd under a replica", [], async () => {
    const name = await otherWorker.engine("ps", "-f", "name=shop_app", "--format={{.Names}}");
    const inspect = ["inspect", "--type=task", "--format={{.Status.State}}"];
    const readState = (): Promise<string> =>
      site.host("h1").docker(...inspect, name.split(".").at(-1) ?? "");
    assert.equal(await readState(), "running");
    const [reportedAt] = await Promise.all([
      until(
        "the leader knows of the exit",
        async () => (await readState()) !== "running" && Date.now(),
      ),
      otherWorker.stopEngine(),
    ]);
    await expectState(new RegExp(`${otherWorker.name} engine-down`));
    await otherWorker.startEngine();
    await expectState(NO_PROBLEM);
    // Until the exit is reported, the virtual IP still leads to the stopped container.
    visitor.excuseRefusals(reportedAt);
  });

  step("serves while the database's agent is down for a minute", [], async () => {
    await databaseHost.stopAgent();
    await sleep(AGENT_OUTAGE_MS);
    await expectState(new RegExp(`${databaseHost.name} node-down`)).finally(() =>
      databaseHost.startAgent(),
    );
    await expectState(NO_PROBLEM);
  });

  step("serves through a volume move that fails because the registry is down", [], async () => {
    await registry[Symbol.asyncDispose]();
    const move = site.shell(`kvorum volume move shop_pg ${otherWorker.name}`);
    await assert
      .rejects(move, /image/)
      .finally(() => registry.listen(site.network.outside, registryPort));
    assert.equal((await findVolumeHost()).name, databaseHost.name);
    await expectState(NO_PROBLEM);
  });

  step("has consistent data after all machines are destroyed", [], async () => {
    const committed = await countTransactions();
    assert.ok(committed > 0);
    let isSaved = false;
    const backup = site.shell("kvorum volume backup shop_pg").finally(() => (isSaved = true));
    const checkpoint = (): Promise<boolean> => query("checkpoint").then(() => isSaved);
    await Promise.all([backup, until("the backup has ended", checkpoint, undefined, 500)]);
    await visitor[Symbol.asyncDispose]();
    assert.deepEqual(visitor.takeFailures([]), []);
    await site.destroyMachines();

    await startMachines();
    const backups: StoredBackup[] = JSON.parse(await site.shell("kvorum backup ls --json"));
    const snapshot = backups.findLast(
      ({ kind, clusterId }) => kind === "cluster" && clusterId === backups[0]?.clusterId,
    );
    await site.shell(`kvorum backup get ${snapshot?.id} backup.snap
      kvorum snapshot restore backup.snap
      kvorum volume restore --missing
      kvorum compose up -d --build`);
    // The first answer counts, because the database must never serve the files as they were read.
    assert.match(
      await untilSucceeds("the database answers", () => query(PGBENCH_SUMS)),
      /^(-?\d+)(\|\1){3}$/,
    );
    assert.ok((await countTransactions()) >= committed);
    await site.shell("kvorum compose up -d --wait");
    visitor = new Visitor(site.host("h1").address);
    await expectState(NO_PROBLEM);
  });
});
